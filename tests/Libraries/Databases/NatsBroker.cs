using Ccr.Demo;

namespace Ccr.Databases.Testing;

/// <summary>A NATS server with JetStream, on the loopback interface. It has the default settings.</summary>
public sealed class NatsBroker : IAsyncDisposable
{
    /// <summary>Its prerequisite.</summary>
    public const string Program = "nats-server";

    private readonly string _program = Prerequisites.Find(Program);
    private readonly int _port = KeptPort.Take();
    private string _folder = "";
    private ServerProcess? _server;
    private int _starts;

    private NatsBroker()
    {
    }

    /// <summary>Its address, without a user.</summary>
    public Uri Address => new($"nats://127.0.0.1:{_port}");

    /// <summary>Makes a server and starts it. Settings are lines of its configuration file.</summary>
    public static async Task<NatsBroker> StartNewAsync(params string[] settings)
    {
        NatsBroker broker = new();
        string folder = broker._folder = await Scratch.MakeAsync("ccr-nats-");
        await File.WriteAllLinesAsync(
            $"{folder}/nats.conf",
            [$"listen: 127.0.0.1:{broker._port}", $"jetstream {{ store_dir: '{folder}' }}", .. settings]);
        await Scratch.OwnAsync($"{folder}/nats.conf");
        await broker.StartAsync();
        return broker;
    }

    /// <summary>Starts the server, and returns when it has recovered its streams.</summary>
    public async Task StartAsync()
    {
        _server?.Dispose();
        string log = Path.Combine(_folder, $"log-{++_starts}");
        ServerProcess server = _server = ServerProcess.Start(log, _folder, _program, "-c", $"{_folder}/nats.conf");
        await Until.TrueAsync(
            () => server.HasExited
                ? throw new InvalidOperationException($"{Program} has ended: {File.ReadAllText(log)}")
                : File.Exists(log) && File.ReadAllText(log).Contains("Server is ready", StringComparison.Ordinal),
            $"{Program} in {_folder} is ready", 60_000);
    }

    /// <summary>Kill -9.</summary>
    public Task KillAsync() => _server!.KillAllAsync();

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _server?.Dispose();
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }
}
