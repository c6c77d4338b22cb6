using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>
/// Where processes keep their logs (SEM-17): a directory, a database or etcd. A slot is a node's name, its log and its
/// state. At most one process can write to a slot at a time. Operations throw <see cref="IOException"/>.
/// </summary>
internal interface ISlotStore : IAsyncDisposable
{
    StoreInfo Info { get; }

    /// <summary>Null where the operating system knows which owners are alive.</summary>
    StoreHeartbeat? Heartbeat => null;

    /// <summary>The names of the slots that this process may have as its own, lowest first.</summary>
    IEnumerable<string> Names { get; }

    /// <summary>The application's slots at the last heartbeat.</summary>
    IEnumerable<SlotEntry> Seen => [];

    /// <summary>The slots that may have unfinished work and no living owner. A hint that does not wait.</summary>
    IEnumerable<string> Abandoned { get; }

    /// <summary>Reads the status of the existing slots. One that cannot be taken now counts as taken.</summary>
    Task<Dictionary<string, SlotStatus>> ListAsync(CancellationToken cancel);

    /// <summary>
    /// Fences the slot's last owner, and then reads its log. Null when that owner is alive, another process was first,
    /// or the log cannot be trusted.
    /// </summary>
    /// <param name="node">The slot.</param>
    /// <param name="isOwn">It is for new transactions, so a free slot is taken too, and a missing one is added.</param>
    /// <param name="cancel">Ends the wait.</param>
    Task<ISlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel);

    /// <summary>A slot is needed for recovery. If it is free, it counts as abandoned once.</summary>
    void AskForOwner(string node)
    {
    }

    /// <summary>Of a slot that can get no owner, a start that has ended with nothing unfinished; or null.</summary>
    ManagerIdentity? FinishedStartOf(string node) => null;
}

/// <param name="Name">The subject of its problems: "orders".</param>
/// <param name="Place">For messages: "the database orders".</param>
internal sealed record StoreInfo(string Name, string Place)
{
    public const string StatusCommand = "ccrctl status --store CONNECTION-STRING";

    /// <summary>After so long without a heartbeat, another process may take over.</summary>
    public TimeSpan DownAfter { get; init; } = TimeSpan.MaxValue;

    public SlotReasonKind DownKind { get; init; } = SlotReasonKind.DatabaseDown;

    /// <summary>Programs and their tests drop such a store while they run.</summary>
    public bool MayBeDropped { get; init; }

    /// <summary>The message when no slot can be claimed.</summary>
    public string Exhausted { get; init; } = $"All slots in {Place} are in use, or wait for recovery.";

    /// <summary>The command that the store's problems suggest.</summary>
    public string Command
    {
        get => field ?? (DownKind == SlotReasonKind.EtcdDown ? "ccrctl cluster --cluster ETCD-URL" : StatusCommand);
        init;
    }

    public SlotReason Down(IOException? failure) => new(DownKind, Place, failure?.Message);

    public HealthProblem Unreachable(SlotReason why) =>
        new(ProblemKinds.StoreUnreachable, HealthLevel.Critical, Name, why.ToString(), Command);
}

/// <summary>A claim prefers the first three, in this order.</summary>
internal enum SlotStatus
{
    Unfinished,
    Free,
    Missing,

    /// <summary>It is taken, and its owner seems to be gone.</summary>
    Overdue,
    Taken,
}

/// <param name="Identity">The last start of the slot's log.</param>
/// <param name="Status">Whether it has an owner.</param>
/// <param name="Tag">Marks the database sessions of that owner.</param>
internal sealed record SlotEntry(ManagerIdentity Identity, SlotStatus Status, string Tag)
{
    public string Node => Identity.Node.Value;

    /// <summary>False where this process must not use the addresses in the slot's state.</summary>
    public bool IsTrusted { get; init; } = true;
}

/// <summary>A slot that this process has taken. Disposing of it releases it.</summary>
internal interface ISlot : IDisposable
{
    /// <summary>The node's name, "shop-1".</summary>
    string Node { get; }

    /// <summary>Where the manager's socket is.</summary>
    NodeLayout Layout { get; }

    /// <summary>False when no directory can be written: only this process can reach the manager.</summary>
    bool HasSocket => true;

    /// <summary>Null where the log is only opened by its manager.</summary>
    BatchLog? Log => null;

    /// <summary>This process can recover only a part of the slot, so it does not keep it for long.</summary>
    bool LacksDatabases => false;

    /// <summary>It has a log that is only checked when its manager starts.</summary>
    bool HasUncheckedLog { get; }

    /// <summary>The parts of a manager that keeps its log and its state in this slot.</summary>
    ManagerParts PartsOf(ManagerParts usual);

    /// <summary>The manager is about to end, so writes must not wait long for the store any more.</summary>
    void BeginClose();

    /// <summary>Nothing is left to do for the log, which is closed: no other process needs to take it over.</summary>
    void MarkSettled();
}
