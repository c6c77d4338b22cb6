using System.Net;
using System.Net.Sockets;
using Ccr.Demo;

namespace Ccr.Databases.Testing;

/// <summary>A RabbitMQ node from conda-forge. It and its own epmd listen only on the loopback interface.</summary>
public sealed class RabbitMqBroker : IAsyncDisposable
{
    /// <summary>Its prerequisite.</summary>
    public const string Program = "rabbitmq-server-4.2/bin/rabbitmq-server";

    private const string ErlangFlags =
        "+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}";

    private readonly string _programs = Path.GetDirectoryName(Prerequisites.Find(Program))!;
    private readonly int _port = KeptPort.Take(), _nodePort = KeptPort.Take(), _epmdPort = KeptPort.Take();
    private string _folder = "";
    private ServerProcess? _epmd, _server;

    private RabbitMqBroker()
    {
    }

    /// <summary>Its AMQP address, with the default user.</summary>
    public Uri Address => new($"amqp://guest:guest@127.0.0.1:{_port}/");

    /// <summary>What the node has written to its log files.</summary>
    public IEnumerable<string> LogLines => Directory.GetFiles($"{_folder}/logs").SelectMany(File.ReadLines);

    private string LogFile => Path.Combine(_folder, "log");

    private string[] WithEnvironment =>
    [
        "env", $"PATH={_programs}:/usr/bin:/bin", $"HOME={_folder}", "LANG=C.UTF-8", "ERL_EPMD_ADDRESS=127.0.0.1",
        $"ERL_EPMD_PORT={_epmdPort}", "RABBITMQ_NODENAME=ccr@localhost", $"RABBITMQ_DIST_PORT={_nodePort}",
        $"RABBITMQ_CONFIG_FILE={_folder}/rabbitmq.conf", $"RABBITMQ_ENABLED_PLUGINS_FILE={_folder}/plugins",
        $"RABBITMQ_MNESIA_BASE={_folder}/data", $"RABBITMQ_LOG_BASE={_folder}/logs",
        $"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS={ErlangFlags}",
        "RUNNING_UNDER_SYSTEMD=true", // the script then becomes the node, so that a kill reaches it
    ];

    /// <summary>Makes a node and starts it. Settings are lines of rabbitmq.conf.</summary>
    public static async Task<RabbitMqBroker> StartNewAsync(params string[] settings)
    {
        RabbitMqBroker broker = new();
        string folder = broker._folder = await Scratch.MakeAsync("ccr-rabbit-");
        string[] usual =
        [
            $"listeners.tcp.1 = 127.0.0.1:{broker._port}", "distribution.listener.interface = 127.0.0.1",
            "handshake_timeout = 60000",
        ];
        await File.WriteAllLinesAsync($"{folder}/rabbitmq.conf", [.. usual, .. settings]);
        await File.WriteAllTextAsync($"{folder}/plugins", "[].");
        await Task.WhenAll(Scratch.OwnAsync($"{folder}/rabbitmq.conf"), Scratch.OwnAsync($"{folder}/plugins"));
        broker._epmd = await broker.StartAsync("epmd", broker._epmdPort);
        await broker.StartAsync();
        return broker;
    }

    /// <summary>Starts the node, and returns when it takes connections.</summary>
    public async Task StartAsync()
    {
        _server?.Dispose();
        _server = null;
        _server = await StartAsync("rabbitmq-server", _port);
    }

    /// <summary>Runs rabbitmqctl.</summary>
    public Task ControlAsync(params string[] arguments) => ServerProcess.RunAsync(
        true, [.. WithEnvironment, $"ERL_FLAGS={ErlangFlags}", $"{_programs}/rabbitmqctl", "-q", .. arguments]);

    /// <summary>Kill -9.</summary>
    public Task KillAsync() => _server!.KillAllAsync();

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _server?.Dispose();
        _epmd?.Dispose();
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    private async Task<ServerProcess> StartAsync(string program, int port)
    {
        ServerProcess process = ServerProcess.Start(LogFile, _folder, [.. WithEnvironment, $"{_programs}/{program}"]);
        await Until.TrueAsync(ListensAsync, $"{program} in {_folder} takes connections", 300_000);
        return process;

        async Task<bool> ListensAsync()
        {
            if (process.HasExited)
            {
                throw new InvalidOperationException($"{program} has ended: {await File.ReadAllTextAsync(LogFile)}");
            }

            using TcpClient client = new(AddressFamily.InterNetwork);
            await client.ConnectAsync(IPAddress.Loopback, port).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await (client.Connected ? Task.CompletedTask : Task.Delay(TimeSpan.FromMilliseconds(100)));
            return client.Connected;
        }
    }
}
