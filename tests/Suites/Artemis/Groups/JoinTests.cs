using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>A command joins a group on its own machine: with ccrctl itself, as a user without any capability.</summary>
[Trait("Category", "Long")]
public sealed class JoinTests : IAsyncLifetime
{
    private const string Waits = "until [ -e go ]; do sleep 0.05; done";

    private readonly Work _work = new();
    private readonly GroupFolder _group;

    public JoinTests()
    {
        NamedFiles.SetRights(_work.Folder, 0x1FF);
        _group = new GroupFolder(_work.Folder, "p");
    }

    [Fact]
    public async Task It_runs_as_its_caller_would_start_it_and_gets_signals()
    {
        Task<int> serving = await RunAsync();
        _work.Write("script", $"trap 'exit 7' TERM; read a; echo $a $WORD $(umask; ls ..; cat /proc/1/comm); {Waits}");
        Directory.CreateDirectory(Path.Combine(_work.Folder, "a", "b"));
        _work.Write("input", "piped\n");
        using TestProcess joined = Start(
            "exec < input > output; cd a/b; umask 027; export WORD=given", "join p -- sh ../../script");
        await Until.TrueAsync(() => _work.Said() == "piped given 0027 b jacket-init\n", "it has begun");

        _ = Signals.Send(joined.Id, Signals.Terminate);

        Assert.Equal(7, await EndAsync(joined));
        Assert.False(serving.IsCompleted);
    }

    [Theory]
    [InlineData("{0} | cat > first.again")]
    [InlineData("script -qec \"{0}\" /dev/null > first.again")]
    public async Task It_comes_back_with_the_group_and_writes_where_the_restart_does(string caller)
    {
        Task<int> serving = await RunAsync();
        _work.Write("script", $"echo before; {Waits}; echo after; touch end");
        using TestProcess joined =
            Shell(caller.Replace("{0}", Ccrctl("join p -- sh script"), StringComparison.Ordinal));
        await Until.TrueAsync(() => TextOf("first.again").Length > 0, "it runs");
        for (int generation = 0; generation < 2; generation++)
        {
            Assert.True(await EndAsync(Start("exec > said.again 2>&1", "checkpoint p")) == 0, TextOf("said.again"));
            await KillAsync(serving);
            await joined.Exited; // and with it its terminal
            serving = EndAsync(Shell($"{Ccrctl("restart p")} 2>&1 | cat > output"));
            await Until.TrueAsync(() => _group.First is not null || serving.IsCompleted, "it is restarted");
            Assert.Equal(3, await EndAsync(Start("exec > said.again", "join p -- sh -c 'exit 3'")));
        }

        _work.Write("go", "");

        await serving;
        Assert.Equal("after\n", _work.Said()); // its input is a pipe that has carried nothing
    }

    [Theory]
    [InlineData("perl -e 'select undef, undef, undef, 0.05 until -e \"go\"; print \"after\\n\"'")]
    [InlineData("sh -c '" + Waits + "; echo after'")]
    public async Task A_file_that_a_restart_appends_to_keeps_what_it_had(string program)
    {
        Task<int> serving = EndAsync(Shell($"{Ccrctl($"run --group p -- {program}")} | cat"));
        await Until.TrueAsync(() => _group.Member is not null, "it runs", 60_000);
        Assert.True(await EndAsync(Start("exec > said.again 2>&1", "checkpoint p")) == 0, TextOf("said.again"));
        await KillAsync(serving);
        _work.Write("go", "");

        Assert.Equal(0, await EndAsync(Start("echo an earlier line > output; exec >> output", "restart p")));

        Assert.Equal("an earlier line\nafter\n", _work.Said());
    }

    [Fact]
    public async Task What_cannot_join_is_told_why()
    {
        Assert.Contains("There is no group 'p'", await RefusedAsync("true", 1), StringComparison.Ordinal);
        Task<int> serving = await RunAsync();
        Assert.Contains("for glibc", await RefusedAsync(Rounds.Named("foreign"), 65), StringComparison.Ordinal);
        Assert.Equal(0, await EndAsync(Start("true", $"join p -- {Rounds.Named("unjacketed")} .")));
        Assert.Contains("not found in PATH", await RefusedAsync("no-such-one", 66), StringComparison.Ordinal);
        await KillAsync(serving);
        Assert.Contains("No program of the group", await RefusedAsync("true", 1), StringComparison.Ordinal);
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await KillAsync(Task.CompletedTask);
        await Until.TrueAsync(() => _group is { Member: null, Server: null }, "the group has ended");
        _work.Dispose();
    }

    private async Task<Task<int>> RunAsync()
    {
        Task<int> serving = EndAsync(
            Start("exec > /dev/null", "run --group p -- perl -e 'select undef, undef, undef, 0.05 until -e \"end\"'"));
        await Until.TrueAsync(() => _group.Member is not null || serving.IsCompleted, "the group runs", 60_000);
        return serving;
    }

    private async Task<string> RefusedAsync(string command, int code)
    {
        Assert.Equal(code, await EndAsync(Start("exec 2> said.again", $"join p -- {command}")));
        return TextOf("said.again");
    }

    private Task KillAsync(Task serving)
    {
        if (_group.Member is { } pid)
        {
            _ = Signals.Send(pid, Signals.Kill);
        }

        return serving;
    }

    private string Ccrctl(string words) =>
        $"{OrdinaryUser.Become} '{Path.Combine(AppContext.BaseDirectory, "ccrctl")}' artemis "
        + words.Insert(words.IndexOf(' ', StringComparison.Ordinal), $" --dir {_work.Folder}");

    private TestProcess Start(string before, string words) => Shell($"{before}; exec {Ccrctl(words)}");

    private TestProcess Shell(string line)
    {
        // A restart would have to restore the test's log file, if the program had it as its standard error.
        TestCommand shell = ArtemisCommand.In(_work.Folder, "/bin/sh", "-c", "umask 0; exec 2>/dev/null; " + line);
        shell.Environment["PATH"] = "/usr/bin:/bin";
        return (shell with { Pipes = Pipes.Input }).Start();
    }

    private static Task<int> EndAsync(TestProcess process) => process.ExitCodeAsync(TimeSpan.FromSeconds(90));

    private string TextOf(string name) =>
        File.Exists(Path.Combine(_work.Folder, name)) ? File.ReadAllText(Path.Combine(_work.Folder, name)) : "";
}
