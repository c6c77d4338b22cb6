using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis.Tests.Support;

/// <summary>A real manager, a real checkpoint server, and a fake program.</summary>
internal sealed class ServerBench : IAsyncDisposable
{
    private CheckpointServer? _server;

    private ServerBench(ManagerFixture manager, GroupFolder folder)
    {
        Manager = manager;
        Folder = folder;
    }

    internal ManagerFixture Manager { get; }

    internal GroupFolder Folder { get; }

    private TimeSpan AnswerPatience { get; init; }

    private string? Node { get; init; }

    private ILogger? Logger { get; init; }

    internal CheckpointServer Server => _server!;

    internal List<string> Log { get; } = [];

    /// <param name="everyMs">Checkpoints by themselves; 0: none.</param>
    /// <param name="answerPatience">How long the program may take to answer.</param>
    /// <param name="node">Where the group takes itself to be; null: where its manager is.</param>
    /// <param name="logger">Receives the server's events.</param>
    internal static async Task<ServerBench> StartAsync(
        int everyMs = 0, TimeSpan? answerPatience = null, string? node = null, ILogger? logger = null)
    {
        ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        string directory = Directory.CreateTempSubdirectory("ccr-a").FullName;
        ServerBench bench = new(manager, new GroupFolder(directory, "counter"))
        {
            AnswerPatience = answerPatience ?? TimeSpan.FromSeconds(20),
            Node = node,
            Logger = logger,
        };
        await bench.StartServerAsync(everyMs);
        return bench;
    }

    internal async Task StartServerAsync(int everyMs = 0, bool register = true)
    {
        _server = CheckpointServer.Start(new CheckpointServerOptions
        {
            Folder = Folder,
            Settings = new GroupSettings { EveryMs = everyMs },
            Node = Node ?? Manager.Node,
            ManagerSocket = Manager.Layout.ManagerSocket,
            Logger = new DelegateLogger(
                line =>
                {
                    lock (Log)
                    {
                        Log.Add(line);
                    }
                },
                Logger),
            LockTimeout = TimeSpan.FromSeconds(2),
            MemberTimeout = TimeSpan.FromSeconds(2),
            AnswerTimeout = AnswerPatience,
            SignalInterval = TimeSpan.FromMilliseconds(100),
        });
        if (register)
        {
            await Server.Registered.WaitAsync(TimeSpan.FromSeconds(20));
        }
    }

    internal async Task StopServerAsync()
    {
        await Server.DisposeAsync();
        _server = null;
    }

    internal async Task<FakeJacket> ProgramAsync(int seed = 1, HelloMode mode = HelloMode.Run)
    {
        FakeProgram program = new(seed);
        program.Run(50);
        (FakeJacket jacket, Frame answer) = await FakeJacket.ConnectAsync(Folder, program, mode);
        Assert.Equal(FrameType.Welcome, answer.Type);
        await Server.Arrived.WaitAsync(TimeSpan.FromSeconds(30));
        return jacket;
    }

    internal Task<CcrClient> ClientAsync() => CcrClient.ConnectAsync(Manager.Layout.ManagerSocket);

    /// <summary>One checkpoint in an action of its own; in two phases where another Server takes part.</summary>
    internal async Task<CcrOutcome> TakeAsync(FakeJacket jacket, Failure? failure = null)
    {
        Task<long> obeyed = jacket.ObeyAsync(failure);
        CcrOutcome outcome = await Server.CheckpointAsync();
        await obeyed;
        return outcome;
    }

    /// <summary>
    /// A checkpoint that is promised and not decided: the action's other branch holds the decision back.
    /// </summary>
    /// <returns>The action's end.</returns>
    internal async Task<Task<CcrOutcome>> PromiseAsync(FakeJacket jacket, CcrClient client, SecondServer second)
    {
        AtomicAction action = await client.TransOpenAsync([Server.Name, second.Name]);
        Task<CcrOutcome> closing = action.TransCloseAsync();
        await jacket.ObeyAsync();
        await Until.TrueAsync(
            () => Checkpoints[^1].Status == CheckpointStatus.Ready, "the checkpoint is promised");
        return closing;
    }

    internal CheckpointRecord[] Checkpoints => Server.Store.Read(state => state.Checkpoints.ToArray());

    /// <summary>A checkpoint holds what the program's memory was.</summary>
    internal void Holds(FakeJacket jacket, long number) => jacket.IsHeldBy(Server.Store, number);

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Manager.DisposeAsync();
        Directory.Delete(Path.GetDirectoryName(Path.GetDirectoryName(Folder.Root))!, recursive: true);
    }
}
