using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>Between a program and whoever started ccrctl artemis, nothing is lost and nothing is put in.</summary>
[Needs("script")]
[Trait("Category", "Long")]
public sealed class TerminalTests
{
    private const string Listener =
        "$| = 1; $SIG{TERM} = sub { print \"term\\n\"; exit 42 }; $SIG{INT} = sub { print \"int\\n\"; exit 43 }; "
        + "print \"ready\\n\"; select(undef, undef, undef, 0.05) while 1;";

    private const string Ticker =
        "$| = 1; for (1 .. 100000) { print \"tick $_\\n\"; select(undef, undef, undef, 0.02) }";

    private const string Quiet =
        "$| = 1; $SIG{WINCH} = sub { my ($echo) = `stty -a` =~ /(-?echo) /; print \"another size, $echo\\n\" }; "
        + "system 'stty -echo'; print \"ready\\n\"; select(undef, undef, undef, 0.05) while 1;";

    [Theory]
    [InlineData(Signals.Terminate, 42, "term")]
    [InlineData(Signals.Interrupt, 43, "int")]
    public async Task A_signal_reaches_the_program_and_its_exit_code_comes_back(int signal, int code, string word)
    {
        using Work work = new();
        string directory = Directory.CreateTempSubdirectory("ccr-t").FullName;
        string said = Path.Combine(work.Folder, "said");
        work.Write("listener.pl", Listener);
        using TestProcess serving = Start(
            work, $"{Ccrctl} artemis run --dir {directory} --group p -- perl listener.pl > said 2>&1");
        await Until.TrueAsync(() => Lines(said) == 1, "the program is ready", 30_000);

        Assert.Equal(0, Signals.Send(serving.Id, signal));

        await serving.ExitCodeAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(code, serving.ExitCode);
        Assert.Equal(["ready", word], File.ReadLines(said));
        Directory.Delete(directory, recursive: true);
    }

    [Fact]
    public async Task The_bar_of_a_restart_has_ended_before_the_program_prints()
    {
        using Work work = new();
        string directory = Directory.CreateTempSubdirectory("ccr-t").FullName;
        string screen = Path.Combine(work.Folder, "screen");
        GroupFolder group = new(directory, "p");
        work.Write("ticker.pl", Ticker);
        using (TestProcess killed = Start(
            work, OnTerminal($"run --dir {directory} --group p --every 50ms -- perl ticker.pl", "first")))
        {
            await Until.TrueAsync(
                () => group.Exists && GroupReport.Read(group).Checkpoints.Any(c => c.IsNext), "a checkpoint", 30_000);
            Signals.Send(group.Member!.Value, Signals.Kill);
            await killed.ExitCodeAsync(TimeSpan.FromSeconds(30));
        }

        using (TestProcess restarted = Start(work, OnTerminal($"restart p --dir {directory}", "screen")))
        {
            // Not any lines: the bar makes one each time that it is drawn.
            await Until.TrueAsync(() => Lines(screen, "tick") > 10, "the program prints", 30_000);
            Signals.Send(group.Member!.Value, Signals.Kill);
            await restarted.ExitCodeAsync(TimeSpan.FromSeconds(30));
        }

        string all = File.ReadAllText(screen);
        int first = all.IndexOf("tick", StringComparison.Ordinal);
        int last = all.LastIndexOf("tick", StringComparison.Ordinal);
        Assert.Contains("checking", all[..first], StringComparison.Ordinal);
        Assert.DoesNotContain("\u001b", all[first..last], StringComparison.Ordinal);
        Directory.Delete(directory, recursive: true);
    }

    /// <summary>It had switched off the echo; its restart has a new terminal, maybe of another size.</summary>
    [Fact]
    public async Task A_restarted_program_finds_its_terminal_as_it_had_set_it()
    {
        using Work work = new();
        string directory = Directory.CreateTempSubdirectory("ccr-t").FullName;
        GroupFolder group = new(directory, "p");
        work.Write("quiet.pl", Quiet);
        using (TestProcess killed = Start(
            work, OnTerminal($"run --dir {directory} --group p --every 50ms -- perl quiet.pl", "first")))
        {
            await SaysAsync("first", "ready");
            long ready = LastOf(group);
            await Until.TrueAsync(() => LastOf(group) > ready + 1, "a checkpoint that was asked for later", 30_000);
            Signals.Send(group.Member!.Value, Signals.Kill);
            await killed.ExitCodeAsync(TimeSpan.FromSeconds(30));
        }

        using (TestProcess restarted = Start(work, OnTerminal($"restart p --dir {directory}", "screen")))
        {
            await SaysAsync("screen", "another size, -echo");
            Signals.Send(group.Member!.Value, Signals.Kill);
            await restarted.ExitCodeAsync(TimeSpan.FromSeconds(30));
        }

        Directory.Delete(directory, recursive: true);

        Task SaysAsync(string screen, string words) => Until.TrueAsync(
            () => File.Exists(Path.Combine(work.Folder, screen)) && File.ReadAllText(Path.Combine(work.Folder, screen))
                .Contains(words, StringComparison.Ordinal),
            $"the program says: {words}",
            30_000);
    }

    private static long LastOf(GroupFolder group) => group.Exists
        ? GroupReport.Read(group).Checkpoints.Where(c => c.IsNext).Select(c => c.Number).FirstOrDefault()
        : 0;

    private static string Ccrctl => $"'{Path.Combine(AppContext.BaseDirectory, "ccrctl")}'";

    /// <summary>A command of ccrctl artemis at a terminal of its own, whose text goes into a file.</summary>
    private static string OnTerminal(string words, string file) =>
        $"script -qfec \"exec {Ccrctl} artemis {words}\" {file} > /dev/null < /dev/null";

    private static int Lines(string path, string with = "") =>
        File.Exists(path) ? File.ReadLines(path).Count(line => line.Contains(with, StringComparison.Ordinal)) : 0;

    private static TestProcess Start(Work work, string command)
    {
        // Whoever runs the tests may have told them to ignore a key that is pressed, and so us.
        TestCommand shell =
            ArtemisCommand.In(work.Folder, "env", "--default-signal=INT", "/bin/sh", "-c", "exec " + command);
        shell.Environment["TERM"] = "xterm";
        return shell.Start();
    }
}
