using System.Diagnostics;

namespace Ccr.Runtime.Tests;

/// <summary>A process of the program HostingWorker.</summary>
public sealed class Worker : IAsyncDisposable
{
    private readonly Process _process;

    private Worker(Process process) => (_process, Errors) = (process, process.StandardError.ReadToEndAsync());

    public string NodeFolder { get; private set; } = "";

    /// <summary>Its standard error, when it has ended.</summary>
    public Task<string> Errors { get; }

    /// <summary>True while a signal or a failpoint has stopped it.</summary>
    public bool IsPaused => File.ReadAllText($"/proc/{_process.Id}/stat").Split(") ")[1][0] == 'T';

    public static string[] Command => ["dotnet", Path.Combine(AppContext.BaseDirectory, "Ccr.HostingWorker.dll")];

    /// <summary>The same program with the libraries of a release.</summary>
    public static async Task<string[]> CommandOfAsync(string release) =>
        ["dotnet", await ReleaseBuild.OfAsync(release, "tests/Programs/HostingWorker", "Ccr.HostingWorker.dll", true)];

    public static Task<Worker> StartAsync(
        IEnumerable<string> settings, params (string Name, string Value)[] environment) =>
        RunAsync([.. Command, .. settings], environment);

    /// <summary>Starts it by another command.</summary>
    public static async Task<Worker> RunAsync(string[] command, params (string Name, string Value)[] environment)
    {
        ProcessStartInfo start = new(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Array.ForEach(environment, one => start.Environment[one.Name] = one.Value);
        Worker worker = new(Process.Start(start)!);
        worker.NodeFolder = await worker.AnswerAsync();
        return worker;
    }

    /// <summary>Has it begin a scope.</summary>
    public void Write(int row, params Db[] databases) =>
        Send($"{row} {string.Join(' ', databases.Select(one => one.Name))}");

    public void Send(string line) => _process.StandardInput.WriteLine(line);

    /// <summary>Commits scopes until one of the databases decides.</summary>
    public Task WarmUpAsync(params Db[] databases) => Until.TrueAsync(
        async () =>
        {
            Write(0, databases);
            return await AnswerAsync() == "database";
        },
        "a database decides");

    /// <summary>Sends it a signal: "TERM".</summary>
    public async Task SignalAsync(string signal)
    {
        using Process kill = Process.Start("sh", ["-c", $"kill -{signal} {_process.Id}"]);
        await kill.WaitForExitAsync();
    }

    public async Task<int> ExitCodeAsync()
    {
        await _process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(2));
        return _process.ExitCode;
    }

    public Task KillAsync()
    {
        _process.Kill();
        return _process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    /// <summary>Its next line, however long that takes. Null when it has ended.</summary>
    public Task<string?> ReadLineAsync() => _process.StandardOutput.ReadLineAsync();

    /// <summary>Its next line: who has decided a scope.</summary>
    public async Task<string> AnswerAsync() =>
        await ReadLineAsync().WaitAsync(TimeSpan.FromMinutes(2))
            ?? throw new InvalidOperationException($"The worker has ended: {await Errors}");
}
