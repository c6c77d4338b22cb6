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

    /// <summary>
    /// Shows that this process is alive. Null where the operating system knows which owners are alive.
    /// </summary>
    StoreHeartbeat? Heartbeat => null;

    /// <summary>The names of the slots that this process may have as its own, lowest first.</summary>
    IEnumerable<string> Names { get; }

    /// <summary>The application's slots at the last heartbeat.</summary>
    IEnumerable<SlotEntry> Seen => [];

    /// <summary>
    /// The slots that may have unfinished work and no living owner. The list may be stale, and never blocks.
    /// </summary>
    IEnumerable<string> Abandoned { get; }

    /// <summary>Reads the status of the existing slots. A slot that cannot be taken now counts as taken.</summary>
    Task<Dictionary<string, SlotStatus>> ListAsync(CancellationToken cancel);

    /// <summary>
    /// Fences the slot's last owner, and then reads its log. Null when that owner is alive, another process was first,
    /// or the log cannot be trusted.
    /// </summary>
    /// <param name="node">The slot.</param>
    /// <param name="isOwn">
    /// True if the slot is for new transactions. Then a free slot is taken too, and a missing one is added.
    /// </param>
    /// <param name="cancel">Ends the wait.</param>
    Task<ISlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel);

    /// <summary>Requests an owner for a slot that recovery needs. A free slot then counts as abandoned once.</summary>
    void AskForOwner(string node)
    {
    }

    /// <summary>For a slot that can get no owner, returns a start that left nothing unfinished, or null.</summary>
    ManagerIdentity? FinishedStartOf(string node) => null;
}

/// <param name="Name">The subject of the store's problems, such as "orders".</param>
/// <param name="Place">Names the store in messages, such as "the database orders".</param>
internal sealed record StoreInfo(string Name, string Place)
{
    public const string StatusCommand = "ccrctl status --store env:CCR_STORE";

    /// <summary>After so long without a heartbeat, another process may take over.</summary>
    public TimeSpan DownAfter { get; init; } = TimeSpan.MaxValue;

    public SlotReasonKind DownKind { get; init; } = SlotReasonKind.DatabaseDown;

    /// <summary>True for a store that programs and their tests may drop while they run.</summary>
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

    public HealthProblem Unreachable(SlotReason why) => ProblemTable.StoreUnreachable.Of(Name, why.ToString(), Command);
}

/// <summary>The state of a slot. A process that claims a slot prefers the first three, in this order.</summary>
internal enum SlotStatus
{
    Unfinished,
    Free,
    Missing,

    /// <summary>The slot is taken, and its owner seems to be gone.</summary>
    Overdue,
    Taken,
}

/// <param name="Identity">The last start of the slot's log.</param>
/// <param name="Status">Whether the slot has an owner.</param>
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

    /// <summary>The slot's open log. Null where only its manager opens the log.</summary>
    BatchLog? Log => null;

    /// <summary>True if this process lacks some databases of the slot. It then keeps the slot only briefly.</summary>
    bool LacksDatabases => false;

    /// <summary>True if the slot's log is not checked until its manager starts.</summary>
    bool HasUncheckedLog { get; }

    /// <summary>The parts of a manager that keeps its log and its state in this slot.</summary>
    ManagerParts PartsOf(ManagerParts usual);

    /// <summary>Shortens the wait of writes for the store, because the manager is about to end.</summary>
    void BeginClose();

    /// <summary>Records that the closed log has no unfinished work, so that no process needs to take it over.</summary>
    void MarkSettled();
}
