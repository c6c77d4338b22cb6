using Ccr.CcrManager;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Simulation.Store;

/// <summary>What one seed of <see cref="StoreWorld"/> came to.</summary>
/// <param name="Sentence">What was wrong, beginning with the rule; null when nothing was.</param>
/// <param name="Counts">How often each kind of event happened.</param>
/// <param name="Transcript">Empty unless it was asked for.</param>
internal sealed record StoreResult(string? Sentence, IReadOnlyDictionary<string, long> Counts, string Transcript);

/// <summary>
/// Three replicas and their log store (ADR 0021). They get half a minute of faults, and then time to recover. Or they
/// go through <see cref="OrdinaryEvents"/>.
/// </summary>
internal sealed class StoreWorld : IDisposable
{
    internal const int Size = 3;

    internal static readonly string[] Two = ["orders", "stock"];

    private const long FaultsUntilUs = 30_000_000, OpenUntilUs = 35_000_000, EndUs = 65_000_000;

    private readonly List<SimReplica> _replicas = [];
    private readonly HashSet<(SimSqlServer, NodeName, uint)> _epochs = [];
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly Transcript _transcript;
    private string? _sentence;

    private StoreWorld(ulong seed, StoreFault fault, bool isWritten, bool hasEvents)
    {
        (Chance, Fault, _transcript) = (new Prng(seed), fault, new Transcript(Clock, isWritten));
        IsDirect = Chance.Chance(0.75);
        (HasEvents, LosesNothing) = (hasEvents, hasEvents && Chance.Chance(0.5));
        Policy = (hasEvents ? 0 : seed % 5) switch
        {
            3 => SlotPolicy.WaitForSlot,
            4 => SlotPolicy.ClaimOnce,
            _ => SlotPolicy.RunWithoutSlot,
        };
    }

    internal SimClock Clock { get; } = new();

    internal Prng Chance { get; }

    internal StoreFault Fault { get; }

    /// <summary>False: behind a connection pooler, where sessions say nothing about a process.</summary>
    internal bool IsDirect { get; }

    /// <summary>That of replicas, of cluster nodes, or of directories.</summary>
    internal SlotPolicy Policy { get; }

    internal bool HasEvents { get; }

    /// <summary>The setting FailoversLoseNothing.</summary>
    internal bool LosesNothing { get; }

    internal SimSqlServer Store { get; } = new("first", "orders");

    internal SimSqlServer Other { get; } = new("second", "stock", "audit");

    /// <summary>Those of the version that is deployed now.</summary>
    internal string[] Databases { get; set; } = Two;

    internal IReadOnlyList<SimReplica> Replicas => _replicas;

    internal SocketDirectory Directory { get; } = SocketDirectory.Create();

    internal List<SimTransaction> Transactions { get; } = [];

    /// <summary>Null while the clock's own thread runs.</summary>
    internal SimThread? Running { get; set; }

    /// <summary>True while new transactions begin.</summary>
    internal bool IsOpen => HasEvents ? !IsPaused : Clock.NowUs < OpenUntilUs;

    /// <summary>The application takes no requests during an event.</summary>
    internal bool IsPaused { get; set; }

    internal bool HasFailed => _sentence is not null;

    internal static StoreResult Run(
        ulong seed, StoreFault fault = StoreFault.None, bool isWritten = false, bool hasEvents = false)
    {
        using StoreWorld world = new(seed, fault, isWritten, hasEvents);
        (hasEvents ? (Action)new OrdinaryEvents(world).Run : world.RunFaults)();
        return new StoreResult(world._sentence, world._counts, world._transcript.Text);
    }

    internal SimReplica StartReplica(SimSqlServer? clone = null)
    {
        _replicas.Add(new SimReplica(this, _replicas.Count + 1, clone ?? Store));
        return _replicas[^1];
    }

    internal SimSqlServer ServerOf(string database) => database == "orders" ? Store : Other;

    internal bool HasBranches(SlotRow row) =>
        Transactions.Exists(one => one.IsPrepared && one.Manager.Log == row.Log && one.Manager.Epoch <= row.Epoch);

    /// <summary>Draws whether a fault happens now. Among ordinary events only brief ones do.</summary>
    internal bool Happens(double probability, SimReplica replica, string fault, bool isBrief = false)
    {
        if ((HasEvents ? !isBrief : Clock.NowUs >= FaultsUntilUs) || !Chance.Chance(probability))
        {
            return false;
        }

        Note(fault, replica.Name);
        return true;
    }

    internal void Note(string fault, string where = "event")
    {
        _counts[fault] = _counts.GetValueOrDefault(fault) + 1;
        _transcript.Fault(where, fault);
    }

    internal void Count(SimReplica replica, string what, object? subject = null)
    {
        _counts[what] = _counts.GetValueOrDefault(what) + 1;
        _transcript.Say(replica.Name, $"{what} {subject}");
    }

    internal void Opened(SimReplica replica, ManagerIdentity owner)
    {
        // The last takeover has the tag of an owner that had not released the slot.
        bool isTakeover = replica.Store.Tables.Execute($"SELECT takeovers FROM ccr_slots WHERE node = '{owner.Node}'")
            is [[string and not [.., ':']]];
        Count(replica, isTakeover ? "takeovers" : "released slots taken", $"{owner.Node}, epoch {owner.Epoch}");
        if (!_epochs.Add((replica.Store, owner.Node, owner.Epoch)))
        {
            Fail($"SEM6: Two owners of {owner.Node} have the epoch {owner.Epoch}.");
        }
    }

    /// <summary>Keeps the first failure, which ends the run.</summary>
    internal void Fail(string sentence) => _sentence ??= sentence;

    public void Dispose()
    {
        _replicas.ForEach(replica => replica.Dispose());
        _replicas.Select(one => one.Store).Union([Store, Other]).ToList().ForEach(server => server.Dispose());
        Directory.Dispose();
    }

    private void RunFaults()
    {
        for (int i = 0; i < Size; i++)
        {
            Clock.In(Chance.Between(0, 1_200_000), () => StartReplica());
        }

        while (!HasFailed && Clock.NowUs < EndUs)
        {
            Clock.RunUntil(Clock.NowUs + 100_000);
        }

        if (Transactions.Find(one => one.IsPrepared) is { } left)
        {
            Fail($"V1: {left.Action} is still prepared, long after the last fault.");
        }

        if (_replicas.Find(one => !one.IsDead && one.Owner.State != SlotState.Running) is { } idle)
        {
            Fail($"V1: {idle.Name} is still {idle.Owner.State}, long after the last fault.");
        }
    }
}
