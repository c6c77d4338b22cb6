namespace Ccr.Runtime.Tests;

/// <summary>A process of the program hosting of tests/Programs/TestApp.</summary>
public sealed class Worker : IAsyncDisposable
{
    private readonly TestProcess _process;

    private Worker(TestProcess process) => _process = process;

    public string NodeFolder { get; private set; } = "";

    /// <summary>Its standard error, when it has ended.</summary>
    public Task<string> Errors => _process.Drained.ContinueWith(_ => _process.Error, TaskScheduler.Default);

    /// <summary>True while a signal or a failpoint has stopped it.</summary>
    public bool IsPaused => File.ReadAllText($"/proc/{_process.Id}/stat").Split(") ")[1][0] == 'T';

    public static string[] Command => ["dotnet", Path.Combine(AppContext.BaseDirectory, "Ccr.TestApp.dll"), "hosting"];

    /// <summary>The program of the last release, in which it is a project of its own.</summary>
    public static async Task<string[]> ReleasedCommandAsync() =>
    [
        "dotnet",
        await ReleaseBuild.OfAsync(ReleaseBuild.Last, "tests/Programs/HostingWorker", "Ccr.HostingWorker.dll"),
    ];

    public static Task<Worker> StartAsync(
        IEnumerable<string> settings, params (string Name, string Value)[] environment) =>
        RunAsync([.. Command, .. settings], environment);

    /// <summary>Starts it by another command.</summary>
    public static async Task<Worker> RunAsync(string[] command, params (string Name, string Value)[] environment)
    {
        TestCommand start = new(command) { Pipes = Pipes.All };
        Array.ForEach(environment, one => start.Environment[one.Name] = one.Value);
        Worker worker = new(start.Start());
        worker.NodeFolder = await worker.AnswerAsync();
        return worker;
    }

    /// <summary>Has it begin a scope.</summary>
    public void Write(int row, params Db[] databases) =>
        Send($"{row} {string.Join(' ', databases.Select(one => one.Name))}");

    public void Send(string line) => _process.Input.WriteLine(line);

    /// <summary>The program then stops cleanly.</summary>
    public void CloseInput() => _process.Input.Close();

    /// <summary>Commits scopes until one of the databases decides.</summary>
    public Task WarmUpAsync(params Db[] databases) => Until.TrueAsync(
        async () =>
        {
            Write(0, databases);
            return await AnswerAsync() == "database";
        },
        "a database decides");

    /// <summary>Sends it a signal: "TERM".</summary>
    public Task SignalAsync(string signal) => Task.Run(() => _process.Signal(signal));

    public Task<int> ExitCodeAsync() => _process.ExitCodeAsync(TimeSpan.FromMinutes(2));

    public Task KillAsync() => _process.KillAsync();

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    /// <summary>Its next line, however long that takes. Null when it has ended.</summary>
    public Task<string?> ReadLineAsync() => _process.ReadLineAsync();

    /// <summary>Its next line: who has decided a scope.</summary>
    public Task<string> AnswerAsync() => _process.ExpectLineAsync(limit: TimeSpan.FromMinutes(2));
}
