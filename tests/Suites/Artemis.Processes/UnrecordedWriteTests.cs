using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>A helper without the jacket can write anywhere, and no record says where.</summary>
public sealed class UnrecordedWriteTests
{
    [Fact]
    public async Task The_group_is_not_protected_after_such_a_helper_has_run()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync("pass");
        GroupSettings settings = new() { Backup = "osaka" };
        Assert.Equal("0", await script.AskAsync("os.system('/sbin/ldconfig -p > /dev/null')"));
        Assert.Empty(Problems(settings));

        string helper = Path.Combine(AppContext.BaseDirectory, "programs", "helper");
        await script.AskAsync($"os.system('CCR_ARTEMIS_ALLOW=untracked \"{helper}\" write')");

        Assert.True(File.Exists(script.PathOf("written")));
        Assert.Equal("unrecorded-writes", Assert.Single(Problems(settings)).Kind);
        Assert.Empty(Problems(settings with { Ignored = ["/"] }));

        List<StatusProblem> Problems(GroupSettings given) => new UncoveredWrites(script.Program.Folder, given).Problems;
    }
}
