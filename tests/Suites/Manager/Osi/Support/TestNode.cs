using System.Net;
using System.Net.Sockets;
using Ccr.Ccrctl.Nodes;
using Ccr.CcrManager;

namespace Ccr.Osi.Tests;

/// <summary>A manager with the Server NODE.ledger.</summary>
internal sealed class TestNode(ManagerFixture manager) : IAsyncDisposable
{
    private readonly Stack<IAsyncDisposable> _parts = new();

    public ManagerFixture Manager => manager;

    public Ledger Ledger { get; } = new();

    /// <summary>Where the node calls the partner "bank".</summary>
    public TcpListener BankListener { get; private init; } = new(IPAddress.Loopback, 0);

    public string OsiAddress => NodeLayout.ReadAddress(Path.Combine(manager.Folder, "osi.address"))!;

    /// <summary>Starts it in this process, with four lanes, an OSI listener, and the partner "bank".</summary>
    public static async Task<TestNode> StartAsync(string name = "tokyo", Action<CcrManagerOptions>? configure = null)
    {
        TcpListener bank = new(IPAddress.Loopback, 0);
        bank.Start();
        ManagerFixture manager = await ManagerFixture.StartAsync(name, options =>
        {
            (options.Lanes, options.Listen) = (4, "osi:127.0.0.1:0");
            options.HelloTimeoutMs = options.ConnectTimeoutMs = options.BeginTimeoutMs = 60_000;
            options.TraceTimeoutMs = options.LocateTimeoutMs = options.PingTimeoutMs = 60_000;
            options.Partners["bank"] = new PartnerOptions
            {
                Title = BankTitle,
                Qualifier = "1",
                Address = $"{bank.LocalEndpoint}",
                Servers = { "bank.ledger", "bank.audit" },
                Begins = { $"{name}.ledger" },
            };
            configure?.Invoke(options);
        });
        TestNode node = new(manager) { BankListener = bank };
        await node.ServeAsync("ledger", node.Ledger);
        return node;
    }

    public async Task ServeAsync(string name, Ledger resource)
    {
        CcrServerOptions options = new()
        {
            Name = $"{manager.Node}.{name}",
            Kind = "test",
            Incarnation = 1,
            ManagerSocket = manager.Layout.ManagerSocket,
        };
        await Keep(CcrServer.Start(options, resource)).Registered.WaitAsync(Wait.Limit);
    }

    /// <summary>Connects a Client, and a Location Server that knows the other nodes' Servers.</summary>
    public async Task<CcrClient> ClientAsync()
    {
        Keep(await manager.LocationAsync(("osaka.ledger", "osaka"), ("osaka.audit", "osaka"), ("nara.ledger", "nara")));
        return Keep(await CcrClient.ConnectAsync(manager.Layout.ManagerSocket));
    }

    public async Task<T> AskAsync<T>(Func<OperatorClient, Task<T>> question)
    {
        await using OperatorClient client = await OperatorClient.ConnectAsync(manager.Layout, Wait.Token());
        return await question(client);
    }

    public Task<Status> StatusAsync() => AskAsync(client => client.StatusAsync(Wait.Token()));

    public Task<Actions> ActionsAsync() => AskAsync(client => client.ActionsAsync(null, false, 10, Wait.Token()));

    public Task ServerIsBackAsync() =>
        Until.TrueAsync(async () => (await StatusAsync()).Servers.Any(one => one.Connected), "the Server is back");

    public Task LinkedAsync() => Until.TrueAsync(
        async () => (await StatusAsync()).Peers.Any(one => one.State == "connected"), $"{manager.Node} has a link");

    public Task SettledAsync() => Until.TrueAsync(
        async () => (await ActionsAsync()).Total == 0 && Ledger.Found().Count == 0,
        $"{manager.Node} has no transaction left", 60_000);

    /// <summary>Ends its Servers and Clients.</summary>
    public async Task DisconnectAsync()
    {
        while (_parts.TryPop(out IAsyncDisposable? part))
        {
            await part.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await manager.DisposeAsync();
        BankListener.Dispose();
    }

    private T Keep<T>(T part)
        where T : IAsyncDisposable
    {
        _parts.Push(part);
        return part;
    }
}
