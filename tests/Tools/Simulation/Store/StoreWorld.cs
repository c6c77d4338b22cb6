using Ccr.CcrManager;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Simulation.Store;

/// <summary>What one seed of <see cref="StoreWorld"/> came to.</summary>
/// <param name="Sentence">What was wrong, beginning with the rule; null when nothing was.</param>
/// <param name="Counts">How often each kind of event happened.</param>
/// <param name="Transcript">Empty unless it was asked for.</param>
internal sealed record StoreResult(string? Sentence, IReadOnlyDictionary<string, long> Counts, string Transcript);

/// <summary>Three replicas and their log store (ADR 0021): half a minute of faults, and then time to recover.</summary>
internal sealed class StoreWorld : IDisposable
{
    private const int Replicas = 3;
    private const long FaultsUntilUs = 30_000_000, OpenUntilUs = 35_000_000, EndUs = 65_000_000;

    private readonly List<SimReplica> _replicas = [];
    private readonly HashSet<(NodeName, uint)> _epochs = [];
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly Transcript _transcript;
    private string? _sentence;

    private StoreWorld(ulong seed, FenceFault fault, bool isWritten)
    {
        (Chance, Fault, _transcript) = (new Prng(seed), fault, new Transcript(Clock, isWritten));
        IsDirect = Chance.Chance(0.75);
        Policy = (seed % 5) switch
        {
            3 => SlotPolicy.WaitForSlot,
            4 => SlotPolicy.ClaimOnce,
            _ => SlotPolicy.RunWithoutSlot,
        };
    }

    internal SimClock Clock { get; } = new();

    internal Prng Chance { get; }

    internal FenceFault Fault { get; }

    /// <summary>False: behind a connection pooler, where sessions say nothing about a process.</summary>
    internal bool IsDirect { get; }

    /// <summary>That of replicas, of cluster nodes, or of directories.</summary>
    internal SlotPolicy Policy { get; }

    internal SimTables Tables { get; } = new();

    internal SocketDirectory Directory { get; } = SocketDirectory.Create();

    internal List<SimTransaction> Transactions { get; } = [];

    /// <summary>Null while the clock's own thread runs.</summary>
    internal SimThread? Running { get; set; }

    /// <summary>True while new transactions begin.</summary>
    internal bool IsOpen => Clock.NowUs < OpenUntilUs;

    internal static StoreResult Run(ulong seed, FenceFault fault = FenceFault.None, bool isWritten = false)
    {
        using StoreWorld world = new(seed, fault, isWritten);
        for (int i = 0; i < Replicas; i++)
        {
            world.Clock.In(world.Chance.Between(0, 1_200_000), world.StartReplica);
        }

        while (world._sentence is null && world.Clock.NowUs < EndUs)
        {
            world.Clock.RunUntil(world.Clock.NowUs + 100_000);
        }

        if (world.Transactions.Find(one => one.IsPrepared) is { } left)
        {
            world.Fail($"V1: {left.Action} is still prepared, long after the last fault.");
        }

        if (world._replicas.Find(one => !one.IsDead && one.Owner.State != SlotState.Running) is { } idle)
        {
            world.Fail($"V1: {idle.Name} is still {idle.Owner.State}, long after the last fault.");
        }

        return new StoreResult(world._sentence, world._counts, world._transcript.Text);
    }

    internal void StartReplica() => _replicas.Add(new SimReplica(this, _replicas.Count + 1));

    internal bool HasBranches(SlotRow row) =>
        Transactions.Exists(one => one.IsPrepared && one.Manager.Log == row.Log && one.Manager.Epoch <= row.Epoch);

    /// <summary>Draws whether a fault happens now.</summary>
    internal bool Happens(double probability, SimReplica replica, string fault)
    {
        if (Clock.NowUs >= FaultsUntilUs || !Chance.Chance(probability))
        {
            return false;
        }

        _counts[fault] = _counts.GetValueOrDefault(fault) + 1;
        _transcript.Fault(replica.Name, fault);
        return true;
    }

    internal void Count(SimReplica replica, string what, object? subject = null)
    {
        _counts[what] = _counts.GetValueOrDefault(what) + 1;
        _transcript.Say(replica.Name, $"{what} {subject}");
    }

    internal void Opened(SimReplica replica, ManagerIdentity owner)
    {
        // The last takeover has the tag of an owner that had not released the slot.
        bool isTakeover = Tables.Execute($"SELECT takeovers FROM ccr_slots WHERE node = '{owner.Node}'")
            is [[string and not [.., ':']]];
        Count(replica, isTakeover ? "takeovers" : "released slots taken", $"{owner.Node}, epoch {owner.Epoch}");
        if (!_epochs.Add((owner.Node, owner.Epoch)))
        {
            Fail($"SEM6: Two owners of {owner.Node} have the epoch {owner.Epoch}.");
        }
    }

    /// <summary>Keeps the first failure, which ends the run.</summary>
    internal void Fail(string sentence) => _sentence ??= sentence;

    public void Dispose()
    {
        _replicas.ForEach(replica => replica.Dispose());
        Tables.Dispose();
        Directory.Dispose();
    }
}
