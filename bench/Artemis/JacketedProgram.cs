using System.Diagnostics;
using Ccr.Artemis;
using Ccr.Client;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// A program that <c>ccrctl artemis</c> runs (with CCR_NATIVE=DIR that of DIR), with its input and output in our hands.
/// </summary>
internal sealed class JacketedProgram : IDisposable
{
    private readonly Process _process;

    private JacketedProgram(GroupFolder folder, Process process)
    {
        Folder = folder;
        _process = process;
    }

    internal GroupFolder Folder { get; }

    private static string[] Ccrctl => ServiceProcess.CommandOf("ccrctl");

    /// <summary>Runs a program in a group of its own.</summary>
    internal static JacketedProgram Run(string directory, string group, params string[] words) =>
        Start(directory, group, ["run", "--group", group, "--dir", directory, "--keep", "60", "--", .. words]);

    /// <summary>Runs it with a checkpoint every so often.</summary>
    internal static JacketedProgram RunEvery(string directory, string group, int everyMs, params string[] words) =>
        Start(directory, group,
            ["run", "--group", group, "--dir", directory, "--every", $"{everyMs}ms", "--", .. words]);

    /// <summary>Runs it with more options, such as a door.</summary>
    internal static JacketedProgram RunWith(string directory, string group, string[] how, params string[] words) =>
        Start(directory, group, ["run", "--group", group, "--dir", directory, .. how, "--", .. words]);

    /// <summary>Runs it for the manager of a node.</summary>
    /// <param name="directory">The folder of groups.</param>
    /// <param name="group">Its group.</param>
    /// <param name="data">The node's folder.</param>
    /// <param name="how">More options, as "--backup", "osaka".</param>
    /// <param name="words">The program.</param>
    internal static JacketedProgram RunAt(
        string directory, string group, string data, string[] how, params string[] words) => Start(
            directory, group,
            ["run", "--group", group, "--dir", directory, "--data", data, "--keep", "60", .. how, "--", .. words]);

    /// <summary>The same, with as many checkpoints kept as usual, and not as root: servers refuse that.</summary>
    internal static JacketedProgram Serve(
        string directory, string group, string data, string[] how, params string[] words)
    {
        string[] user = Environment.IsPrivilegedProcess ? ["unshare", "--map-user=65534", "--map-group=65534"] : [];
        return new JacketedProgram(new GroupFolder(directory, group), Plain(
        [
            .. user, .. Ccrctl, "artemis", "run", "--group", group, "--dir", directory, "--data", data, .. how,
            "--", .. words,
        ]));
    }

    /// <summary>Keeps a backup at a node; the first line says that it does.</summary>
    internal static JacketedProgram KeepBackup(string directory, string group, string data, int keep = 60) =>
        Start(directory, group, ["backup", group, "--dir", directory, "--data", data, "--keep", $"{keep}"]);

    /// <summary>Lets a dead one go on, by the ccrctl that is given. Its pipe holds no input that matters.</summary>
    internal static JacketedProgram Restart(string directory, string group, string ccrctl) =>
        Start(directory, group, ["restart", group, "--dir", directory, "--accept-loss"], ccrctl);

    /// <summary>The folder of ccrctl in native code.</summary>
    internal static Task<string> NativeAsync(IReport report, CancellationToken cancellation) =>
        NativeCode.FolderAsync(report, ["Ccrctl"], cancellation);

    /// <summary>A program without anything of ours.</summary>
    internal static Process Plain(params string[] words) => Process.Start(Words(words[0], words[1..]))!;

    /// <summary>Compiles a program of bench/Artemis/programs.</summary>
    internal static async Task<string> CompileAsync(string name, string folder)
    {
        string program = Path.Combine(folder, name);
        using Process gcc = Plain("gcc", "-O2", "-o", program, SourceOf($"{name}.c"));
        await gcc.WaitForExitAsync();
        return gcc.ExitCode == 0 ? program : throw new InvalidOperationException($"gcc could not compile {name}.c.");
    }

    internal static string SourceOf(string file) => Path.Combine(AppContext.BaseDirectory, "Artemis", "programs", file);

    internal async Task<string> LineAsync(CancellationToken cancellation) =>
        await _process.StandardOutput.ReadLineAsync(cancellation)
        ?? throw new InvalidOperationException(
            $"The program of group {Folder.Name} has ended: {await LastWordsAsync()}");

    internal async Task SayAsync(string line)
    {
        await _process.StandardInput.WriteLineAsync(line);
        await _process.StandardInput.FlushAsync();
    }

    /// <summary>All that it prints, until it ends.</summary>
    internal async Task<string> ToEndAsync(CancellationToken cancellation)
    {
        string text = await _process.StandardOutput.ReadToEndAsync(cancellation);
        await _process.WaitForExitAsync(cancellation);
        return _process.ExitCode == 0 ? text : throw new InvalidOperationException(
            $"The program of group {Folder.Name} ended with {_process.ExitCode}: {await LastWordsAsync()}");
    }

    /// <summary>Takes a checkpoint, as everybody may: an atomic action over the group's Server.</summary>
    internal async Task<CheckpointReport> CheckpointAsync(CcrClient client, CancellationToken cancellation)
    {
        await CommitAsync(client, cancellation);
        return LastCommitted();
    }

    /// <summary>The same, without a look at what came of it.</summary>
    internal async Task CommitAsync(CcrClient client, CancellationToken cancellation)
    {
        await using AtomicAction action = await client.TransOpenAsync([Folder.LastServerName!], null, cancellation);
        CcrOutcome outcome = await action.TransCloseAsync(cancellation: cancellation);
        if (!outcome.IsCommitted)
        {
            throw new InvalidOperationException($"No checkpoint: {outcome.Refusal!.Text}");
        }
    }

    /// <summary>Waits until its trial restore has passed, which would disturb a measurement.</summary>
    internal Task ProtectedAsync(CancellationToken cancellation) => Until.TrueAsync(
        () => GroupStatus.Read(Folder, DateTimeOffset.UtcNow).IsProtected || cancellation.IsCancellationRequested,
        $"{Folder.Name} is protected", limitMs: 120_000);

    internal CheckpointReport LastCommitted() =>
        GroupReport.Read(Folder).Checkpoints.Last(c => c.Status == CheckpointStatus.Committed);

    /// <summary>kill -9 of the program; whoever served it ends by itself.</summary>
    internal async Task KillAsync(CancellationToken cancellation)
    {
        Process.GetProcessById(Folder.Member ?? throw new InvalidOperationException("It does not run.")).Kill();
        await _process.WaitForExitAsync(cancellation);
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit();
        }

        _process.Dispose();
    }

    private static JacketedProgram Start(
        string directory, string group, string[] arguments, string? ccrctl = null) => new(
            new GroupFolder(directory, group),
            Process.Start(ccrctl is null
                ? Words(Ccrctl[0], [.. Ccrctl[1..], "artemis", .. arguments])
                : Words(ccrctl, ["artemis", .. arguments]))!);

    private static ProcessStartInfo Words(string program, string[] arguments)
    {
        ProcessStartInfo start = new(program)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        return start;
    }

    private async Task<string> LastWordsAsync()
    {
        string log = Path.Combine(Folder.Root, "server.log");
        return File.Exists(log)
            ? string.Join(' ', (await File.ReadAllLinesAsync(log)).TakeLast(3))
            : "it says nothing.";
    }
}
