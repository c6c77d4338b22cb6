using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>Without a door, a helper runs even where the jacket cannot follow it. The group then knows that.</summary>
[Needs("root")]
[Trait("Category", "Long")]
public sealed class HelperTests
{
    /// <summary>A container's filter may kill for ptrace (101), or deny PR_SET_SECCOMP (157, 22).</summary>
    [Theory]
    [InlineData("./helper nobody write")]
    [InlineData("./helper nobody ./helper write")]
    [InlineData("./helper nobody sh -c './helper && ./helper write; exit'")]
    [InlineData("./helper unshare -npf ./helper jail /helper write")]
    [InlineData("./helper perl -e '$< = $> = 65534; exit !!system q(./helper write)'")]
    [InlineData("./helper python3 -c 'import os; os.setuid(65534); exit(os.system(\"./helper write\") > 0)'")]
    [InlineData("cp helper other; chown 65534 other; chmod u+s other; ./helper ./other write")]
    [InlineData("exec ./helper nobody ./helper write echo ended 0")]
    [InlineData("./helper sandbox write")]
    [InlineData("(ulimit -v 1000000; ./helper write)")]
    [InlineData("./helper sh -c 'ulimit -v 1000000; env ./helper write'")]
    [InlineData("setpriv --reuid 65534 touch written")]
    [InlineData("./helper nobody ./helper write", "kill 101 0")]
    [InlineData("./helper nobody env ./helper write", "only 157 22")]
    public async Task It_runs_and_its_write_is_reported(string command, string? filter = null)
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(work, $"{command}; echo ended $?; sleep 600");
        await program.TakeAsync();
        await program.KillAsync();
        program.Wrapper = filter is null ? [] : [PathOf("filtered"), .. filter.Split(' ')];
        await program.RestartAsync();
        Assert.False(program.Folder.UndoLog.HasLostSince(0));

        await FinishAsync(work);

        Assert.True(File.Exists(Path.Combine(work.Folder, "written")));
        Assert.True(program.Folder.UndoLog.HasLostSince(0));
    }

    [Fact]
    public async Task Its_parent_is_still_tracked_afterwards()
    {
        using Work work = new();
        work.Write("parent.py", """
            import os, time
            print("ended", os.waitpid(os.posix_spawn("other", ["other"], {}), 0)[1], flush=True)
            while not os.path.exists("again"):
                time.sleep(0.02)
            os.system("./helper write; sleep 600")
            """);
        await using Jacketed program = await StartAsync(
            work, "cp helper other; chown 65534 other; chmod u+s other; ./helper python3 parent.py");
        await FinishAsync(work);
        await program.TakeAsync();
        string written = Path.Combine(work.Folder, "written");
        work.Write("again", "");
        await Until.TrueAsync(() => File.Exists(written), "the helper writes");

        await program.KillAsync();
        File.Delete(Path.Combine(work.Folder, "again"));
        await program.RestartAsync();

        Assert.False(File.Exists(written));
    }

    private static string PathOf(string program) => Path.Combine(AppContext.BaseDirectory, "programs", program);

    private static Task<Jacketed> StartAsync(Work work, string script)
    {
        NamedFiles.SetRights(work.Folder, 0x1FF);
        File.Copy(PathOf("helper"), Path.Combine(work.Folder, "helper"));
        work.Write("script", $"until [ -e go ]; do sleep 0.02; done; {script}");
        return Jacketed.StartAsync(work.Folder, "-- bash script > output 2>&1");
    }

    private static async Task FinishAsync(Work work)
    {
        work.Write("go", "");
        await Until.TrueAsync(() => work.Said().Contains("ended", StringComparison.Ordinal), "the helper ends");
        Assert.Equal("ended 0\n", File.ReadAllText(Path.Combine(work.Folder, Jacketed.Output)));
    }
}
