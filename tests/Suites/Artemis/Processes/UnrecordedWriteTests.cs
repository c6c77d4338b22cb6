using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>Code that bypasses the jacket can write anywhere, and no record says where.</summary>
[Trait("Category", "Long")]
public sealed class UnrecordedWriteTests
{
    [Fact]
    public async Task The_group_is_not_protected_after_such_a_helper_has_run()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync("pass");
        GroupSettings settings = new() { Backup = "osaka" };
        Assert.Equal("0", await script.AskAsync("os.system('/sbin/ldconfig -p > /dev/null && ldd /bin/sh')"));
        Assert.Empty(Problems(settings));

        string helper = Path.Combine(AppContext.BaseDirectory, "programs", "helper");
        await script.AskAsync($"os.system('CCR_ARTEMIS_ALLOW=untracked \"{helper}\" write')");

        Assert.True(File.Exists(script.PathOf("written")));
        Assert.Equal("unrecorded-writes", Assert.Single(Problems(settings)).Kind);
        Assert.Contains($"'{helper}'", Problems(settings)[0].Text);
        Assert.Empty(Problems(settings with { Ignored = ["/"] }));

        List<StatusProblem> Problems(GroupSettings given) => new UncoveredWrites(script.Program.Folder, given).Problems;
    }

    [Fact]
    public async Task A_library_whose_inline_system_calls_cannot_be_trapped_is_named_also_after_a_move()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync($"import sqlite3, ssl; ctypes.CDLL('{Library("reading")}')");
        Assert.Empty(Problems());

        await script.AskAsync($"ctypes.CDLL('{Library("optimized")}')");
        Assert.Empty(Problems());
        await script.AskAsync($"ctypes.CDLL(None).dlmopen(ctypes.c_long(-1), b'{Library("reading")}', os.RTLD_NOW)");
        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        script.Program.Folder.ForgetRun();
        await script.Program.RestartAsync();
        await script.AskAsync($"ctypes.CDLL('{Library("debug")}')");
        await script.AskAsync($"os.symlink('{Library("tableless")}', 'a.so'), os.system('LD_PRELOAD=./a.so env true')");

        string[] writing = [Library("debug"), Library("optimized"), Library("reading"), Library("tableless")];
        Assert.Equal("unrecorded-writes", Assert.Single(Problems(AppContext.BaseDirectory)).Kind);
        Assert.Contains($"in '{string.Join("', '", writing)}' has", Problems()[0].Text);
        Assert.Empty(Problems(writing));

        static string Library(string name) =>
            NamedFiles.RealPath(Path.Combine(AppContext.BaseDirectory, "programs", $"inline-{name}.so"));

        List<StatusProblem> Problems(params string[] ignored) =>
            new UncoveredWrites(script.Program.Folder, new() { Backup = "osaka", Ignored = ignored }).Problems;
    }
}
