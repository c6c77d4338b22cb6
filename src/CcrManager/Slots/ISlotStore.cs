using Ccr.Client;

using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>
/// Where the processes of one application keep their logs (SEM-17, ADR 0021). A slot is a node's name, its log and its
/// state. At most one process can write to a slot at a time.
/// </summary>
internal interface ISlotStore
{
    /// <summary>The slots that may have unfinished work and no living owner. A hint that does not wait.</summary>
    IEnumerable<string> Abandoned { get; }

    /// <summary>Takes a slot for this process's own transactions, and creates one if none is available.</summary>
    /// <param name="behind">The slot that could not be used in the last attempt; null in the first.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="IOException">There is none, or the store cannot be written.</exception>
    Task<ISlot> ClaimAsync(string? behind, CancellationToken cancel);

    /// <summary>Null when its owner is alive, another process was first, or nothing is left to do.</summary>
    /// <exception cref="IOException">The store cannot be written.</exception>
    Task<ISlot?> TryTakeOverAsync(string node, CancellationToken cancel);
}

/// <summary>A slot that this process has taken. Disposing of it releases it.</summary>
internal interface ISlot : IDisposable
{
    /// <summary>The node's name, "shop-1".</summary>
    string Node { get; }

    /// <summary>Where the manager's socket is.</summary>
    NodeLayout Layout { get; }

    /// <summary>True when a manager has run in it before.</summary>
    bool HasLog { get; }

    /// <summary>The parts of a manager that keeps its log and its state in this slot.</summary>
    ManagerParts PartsOf(ManagerParts usual);

    /// <summary>The manager is about to end, so writes must not wait long for the store any more.</summary>
    void BeginClose();

    /// <summary>Nothing is left to do for the log, which is closed: no other process needs to take it over.</summary>
    void MarkSettled();
}

/// <summary>A slot that another process can take over while its manager still runs.</summary>
internal interface ISharedSlot
{
    INodeState State { get; }

    /// <summary>False when no directory can be written: only this process can reach the manager.</summary>
    bool HasSocket { get; }

    /// <summary>The application's other slots that have an owner. A hint that does not wait.</summary>
    IEnumerable<ManagerIdentity> Owners { get; }

    /// <summary>A value of the state of any slot in the store, or null.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    byte[]? ReadStateOf(NodeName node, string name);

    /// <summary>A peer needs another slot for recovery. If it is free, it counts as abandoned once.</summary>
    void AskForOwner(NodeName node);

    /// <summary>Sets what is called once, with the reason, when the slot is no longer this process's.</summary>
    void OnLost(Action<string> stop);

    /// <summary>Returns when the store has confirmed that nobody had taken the slot over before this call.</summary>
    /// <exception cref="IOException">It has not.</exception>
    Task ConfirmOwnerAsync(CancellationToken cancel);

    /// <summary>
    /// A branch shows that the log has had another owner. The manager is stopped at once. If the store knows of no
    /// other owner, it is an old copy (SEM-6).
    /// </summary>
    void SawOtherOwner(string branch);
}
