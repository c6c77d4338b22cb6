using Ccr.CcrManager;
using Ccr.Demo;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A program starts before its database servers do.</summary>
public sealed class MissingServerTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    [Needs("Linux")] // its log is in a directory
    public async Task A_database_that_was_never_reached_gets_one_warning_and_no_alarm()
    {
        string nowhere = $"Host=127.0.0.1;Port={KeptPort.Take()};Username=shop";
        await using (CcrRuntime ccr = await StartAsync([], setup => setup.AddPostgreSql("orders", nowhere)))
        {
            await Assert.ThrowsAnyAsync<Exception>(async () => await ccr.OpenAsync("orders"));
        }

        Assert.Single(Seen.Lines("Cannot connect"));
        Assert.Empty(Seen.Lines("Recovery is not finished"));
        Assert.Empty(Seen.Lines("Rows may stay locked"));
        Assert.Empty(Seen.Lines("--gone"));
    }

    [Fact]
    public async Task A_node_starts_before_the_Unix_socket_of_its_MariaDB_exists()
    {
        using IHost node = HostOf(
            services => services.AddCcrManager().AddCcrDatabases(), "Ccr:Node=tokyo", $"Ccr:Data={NodeFolder}",
            "Ccr:Databases:stock:Kind=mariadb",
            "Ccr:Databases:stock:Driver=MySqlConnector.MySqlConnectorFactory, MySqlConnector",
            $"Ccr:Databases:stock:Connection=Server={Folder}/none.sock;Protocol=Unix;User ID=root;Database=stock");
        await node.StartAsync();
        await Until.TrueAsync(() => Seen.Lines("Cannot find Unix Socket").Length > 0, "the cause is logged");
        await node.StopAsync();
    }
}
