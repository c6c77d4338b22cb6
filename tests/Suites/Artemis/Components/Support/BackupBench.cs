using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.LocationServer;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Artemis.Tests.Support;

/// <summary>Two nodes under TLS: a program runs on tokyo, and osaka keeps its backup.</summary>
internal sealed class BackupBench : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly string _directory = Directory.CreateTempSubdirectory("ccr-b").FullName;
    private readonly List<LocationService> _locations = [];
    private CheckpointServer? _server;
    private BackupServer? _backup;
    private CheckpointServer? _successor;

    private BackupBench(ManagerFixture tokyo, ManagerFixture osaka)
    {
        Tokyo = tokyo;
        Osaka = osaka;
        Folder = new GroupFolder(Path.Combine(_directory, "a"), "counter");
        Kept = new GroupFolder(Path.Combine(_directory, "b"), "counter");
    }

    internal ManagerFixture Tokyo { get; }

    internal ManagerFixture Osaka { get; }

    /// <summary>The group where its program runs.</summary>
    internal GroupFolder Folder { get; }

    /// <summary>The group where its backup is kept.</summary>
    internal GroupFolder Kept { get; }

    internal CheckpointServer Server => _server!;

    internal BackupServer Backup => _backup!;

    /// <summary>The program that tokyo's server has ended.</summary>
    internal TaskCompletionSource<int> Killed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>What tokyo's server has told.</summary>
    internal ConcurrentQueue<string> Logged { get; } = [];

    private int ChainMax { get; init; }

    private string[] Files { get; init; } = [];

    internal static async Task<BackupBench> StartAsync(int chainMax = 16, params string[] files)
    {
        ManagerFixture osaka = await ManagerFixture.StartAsync(
            "osaka", options => MakeCertificate(options.Node, options.Data));
        ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo", options =>
        {
            MakeCertificate(options.Node, options.Data);
            new NodeLayout(options.Data).Tls.Trust(osaka.Layout.Tls.NodeCertificate).Dispose();
            osaka.Layout.Tls.Trust(new NodeLayout(options.Data).Tls.NodeCertificate).Dispose();
            options.Peers["osaka"] = osaka.Address;
        });
        BackupBench bench = new(tokyo, osaka) { ChainMax = chainMax, Files = files };
        foreach (ManagerFixture node in new[] { tokyo, osaka })
        {
            LocationOptions options = new() { Node = node.Node, Data = node.Folder, SettleMs = 0, CacheMs = 0 };
            bench._locations.Add(await LocationService.StartAsync(options, TimeProvider.System, NullLogger.Instance));
        }

        await bench.StartBackupAsync();
        await bench.StartServerAsync();
        return bench;
    }

    internal async Task StartServerAsync(string? witness = null)
    {
        _server = CheckpointServer.Start(OptionsOf(Tokyo, Folder) with
        {
            Logger = new DelegateLogger(Logged.Enqueue),
            Kill = pid => Killed.TrySetResult(pid),
            Settings = new GroupSettings
            {
                Node = Tokyo.Folder,
                Backup = "osaka",
                Witness = witness,
                ChainMax = ChainMax,
                Keep = 1,
                Files = Files,
            },
        });
        await _server.Registered.WaitAsync(Patience);
    }

    internal async Task StartBackupAsync()
    {
        _backup = BackupServer.Start(OptionsOf(Osaka, Kept), "127.0.0.1:0");
        await _backup.Registered.WaitAsync(Patience);
        await Until.TrueAsync(IsFoundAsync, "tokyo finds the backup");
    }

    internal async Task StopBackupAsync()
    {
        await Backup.DisposeAsync();
        _backup = null;
    }

    /// <summary>Osaka serves the program itself from now on.</summary>
    internal async Task TakeOverAsync()
    {
        await StopBackupAsync();
        _successor = CheckpointServer.Start(OptionsOf(Osaka, Kept));
        await _successor.Registered.WaitAsync(Patience);
    }

    /// <summary>Osaka claims tokyo's pairing at the witness, and tokyo learns of that.</summary>
    internal async Task WinAtWitnessAsync()
    {
        await using WitnessClient witness = new(OptionsOf(Osaka, Kept));
        using CancellationTokenSource late = new(Patience);
        Assert.Equal("osaka", await witness.ClaimAsync(
            () => Pairing.Read(Folder)!, new DelegateLogger(Logged.Enqueue), late.Token));
        await Until.TrueAsync(() => Pairing.Read(Folder)!.Role == PairingRole.Outdated, "tokyo knows the winner");
    }

    internal async Task<FakeJacket> ProgramAsync()
    {
        FakeProgram program = new(1);
        program.Run(50);
        (FakeJacket jacket, Frame answer) = await FakeJacket.ConnectAsync(Folder, program);
        Assert.Equal(FrameType.Welcome, answer.Type);
        await Server.Arrived.WaitAsync(Patience);
        return jacket;
    }

    /// <summary>Keeps what the program's node has on its disk now.</summary>
    internal void RememberDisk() => Copy(Folder.Root, Path.Combine(_directory, "remembered"));

    /// <summary>The disk has what it had then, as after a stop of the machine.</summary>
    internal void GoBackToDisk()
    {
        Directory.Delete(Folder.Root, recursive: true);
        Copy(Path.Combine(_directory, "remembered"), Folder.Root);
    }

    /// <summary>One checkpoint in an action of its own.</summary>
    internal async Task<CcrOutcome> TakeAsync(FakeJacket jacket)
    {
        Task<long> obeyed = jacket.ObeyAsync();
        CcrOutcome outcome = await Server.CheckpointAsync();
        await obeyed;
        return outcome;
    }

    internal static CheckpointStatus[] StatusOf(GroupStore store) =>
        store.Read(state => state.Checkpoints.Select(c => c.Status).ToArray());

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_backup?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_successor?.DisposeAsync() ?? ValueTask.CompletedTask);
        foreach (LocationService location in _locations)
        {
            await location.DisposeAsync();
        }

        await Tokyo.DisposeAsync();
        await Osaka.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private static void Copy(string from, string to)
    {
        const string Segments = "segments";
        Directory.CreateDirectory(Path.Combine(to, Segments));
        foreach (string file in Directory.GetFiles(Path.Combine(from, Segments)).Append(Path.Combine(from, "journal")))
        {
            File.Copy(file, Path.Combine(to, Path.GetRelativePath(from, file)));
        }
    }

    private async Task<bool> IsFoundAsync()
    {
        try
        {
            return (await ServerAddress.FindAsync(Tokyo.Layout.LocationSocket, Backup.Name)).Kind.Length > 0;
        }
        catch (CcrRefusedException)
        {
            return false;
        }
    }

    private static void MakeCertificate(string node, string data) =>
        new NodeLayout(data).Tls.Create(NodeName.Parse(node), group: null, DateTimeOffset.UtcNow);

    private static CheckpointServerOptions OptionsOf(ManagerFixture node, GroupFolder folder) => new()
    {
        Folder = folder,
        Settings = new GroupSettings { Node = node.Folder, Keep = 1 },
        Node = node.Node,
        ManagerSocket = node.Layout.ManagerSocket,
        LocationSocket = node.Layout.LocationSocket,
        LockTimeout = TimeSpan.FromSeconds(2),
        MemberTimeout = TimeSpan.FromSeconds(2),
    };
}
