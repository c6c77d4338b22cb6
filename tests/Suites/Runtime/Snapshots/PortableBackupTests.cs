using Ccr.Ccrctl;

namespace Ccr.Runtime.Tests;

/// <summary>A backup in the quick tier, which also runs with the portable code.</summary>
[Trait("Servers", "MariaDB")] // The pg_dump on the PATH is too old for the repeated run.
public sealed class PortableBackupTests(Servers servers, ITestOutputHelper output) : BackupTest(servers, output)
{
    [Fact]
    public async Task A_backup_is_complete_on_each_system()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);

        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);

        Assert.Equal(
            ["manifest.json", "orders.dump", "stock.dump"],
            Directory.GetFiles(Backup).Select(Path.GetFileName).Order());
    }
}
