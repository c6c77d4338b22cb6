using Ccr.TestSupport;

namespace Ccr.Artemis.Processes.Support;

/// <summary>A Python program under the jacket. It runs some statements, and then evaluates what a test asks.</summary>
internal sealed class Scripted : IAsyncDisposable
{
    private const int TimeoutMs = 120_000;

    private const string Loop = """

        while True:
            if not os.path.exists("answer") and os.path.exists("question"):
                with open("question") as question:
                    text = question.read()
                with open("draft", "w") as draft:
                    print(eval(text), end="", file=draft)
                os.rename("draft", "answer")
            time.sleep(0.01)
        """;

    private readonly Work _work = new();
    private Jacketed? _program;

    internal Jacketed Program => _program!;

    /// <summary>The name of a directory for --files.</summary>
    internal string? Files { get; init; }

    /// <summary>Whether its files are captured as for a backup, although there is none.</summary>
    internal bool HasBackup { get; init; }

    /// <summary>A path for --ignore, from the first restart on.</summary>
    internal string? Ignored { get; init; }

    /// <summary>The data directory that the launcher takes for its node's.</summary>
    internal string? Node { get; init; }

    /// <summary>Whether it runs on <see cref="NewGlibc"/>.</summary>
    internal bool HasNewGlibc { get; init; }

    /// <summary>As <see cref="Jacketed.Wrapper"/>.</summary>
    internal string[]? Wrapper { get; init; }

    internal string PathOf(string name) => Path.Combine(_work.Folder, name);

    /// <summary>Starts it, and takes a checkpoint.</summary>
    /// <param name="statements">What it does first.</param>
    /// <param name="hasParent">Whether it forks before that, so that the group has two processes.</param>
    /// <param name="python">The command.</param>
    /// <param name="jacket">As <see cref="Jacketed.Jacket"/>.</param>
    internal async Task StartAsync(
        string statements, bool hasParent = false, string python = "python3", string? jacket = null)
    {
        python = HasNewGlibc ? await NewGlibc.InstallAsync("/usr/bin/python3", _work.Folder) : python;
        string fork = hasParent ? "if os.fork(): os.wait(); os._exit(1)\n" : "";
        _work.Write("script.py", "import ctypes, fcntl, mmap, os, socket, time\n" + fork + statements + Loop);
        _program = await Jacketed.ServeAsync(_work.Folder, jacket);
        if (Files is not null)
        {
            Program.Settings = new GroupSettings { Files = [PathOf(Files)] };
            await Program.ServeAnewAsync();
        }

        Program.Settings = Program.Settings with { Ignored = Ignored is null ? null : [Ignored] };
        if (HasBackup)
        {
            new GroupSettings { Backup = "osaka" }.Write(Program.Folder.Root);
            new OutsideList().Save(Program.Folder);
        }

        if (Node is not null)
        {
            new GroupSettings { Node = Node }.Write(Program.Folder.Root);
        }

        Program.Wrapper = Wrapper ?? Program.Wrapper;
        Program.Launch($"-- {python} script.py > {Jacketed.Output} 2>&1");
        await Program.ArrivedAsync();
        await AskAsync("1");
        await Program.TakeAsync();
    }

    internal async Task<string> AskAsync(string expression)
    {
        await File.WriteAllTextAsync(PathOf("question.fresh"), expression);
        File.Move(PathOf("question.fresh"), PathOf("question"));
        await Until.TrueAsync(() => File.Exists(PathOf("answer")) || !Program.IsAlive, "it answers", TimeoutMs);
        Assert.True(Program.IsAlive, _work.Said());
        string answer = await File.ReadAllTextAsync(PathOf("answer"));
        File.Delete(PathOf("question"));
        File.Delete(PathOf("answer"));
        return answer;
    }

    /// <summary>Takes a checkpoint, kills the program, and restarts it.</summary>
    internal async Task RestartFromNowAsync()
    {
        await Program.TakeAsync();
        await Program.KillAsync();
        await Program.RestartAsync();
    }

    internal Task<TrialReport> TryAsync() =>
        TrialRestore.RunAsync(Program.Folder, TimeProvider.System, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await (_program?.DisposeAsync() ?? ValueTask.CompletedTask);
        _work.Dispose();
    }
}
