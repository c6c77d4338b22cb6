using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>A record of the <see cref="GroupJournal"/>. <see cref="JournalCodec"/> defines the encoding.</summary>
internal closed record JournalRecord;

/// <summary>Written when the group's Server starts, with its incarnation (SEM-7).</summary>
internal sealed record ServerStarted(long Incarnation) : JournalRecord;

/// <summary>Written when the manager presents a higher identity (SEM-6).</summary>
internal sealed record ManagerSeen(ManagerIdentity Manager) : JournalRecord;

/// <summary>A checkpoint whose segment is stored. Later ones build on it, whatever its outcome.</summary>
internal sealed record StoredCheckpoint(long Number, long Previous, CheckpointFigures Figures) : JournalRecord;

/// <summary>Written at Prepare: the transaction, the branch, and the manager that may end it (SEM-3).</summary>
internal sealed record CheckpointPrepared(
    long Number, AtomicActionId Action, BranchId Branch, ManagerIdentity Manager) : JournalRecord;

/// <summary>Written at Commit: a restart may use the checkpoint.</summary>
internal sealed record CheckpointCommitted(long Number) : JournalRecord;

/// <summary>
/// Written at a one-phase commit. The outcome is kept until the manager lets it be forgotten (SEM-5).
/// </summary>
internal sealed record CommittedInOnePhase(
    long Number, AtomicActionId Action, BranchId Branch, ManagerIdentity Manager) : JournalRecord;

/// <summary>Written at Rollback: no restart may use the checkpoint.</summary>
internal sealed record CheckpointRolledBack(long Number) : JournalRecord;

/// <summary>Written when the manager has recorded a one-phase outcome.</summary>
internal sealed record OutcomeForgotten(long Number) : JournalRecord;

/// <summary>
/// Written after a restart. All later checkpoints that exist at that time belong to an abandoned history.
/// </summary>
internal sealed record RestartedFrom(long Number, long LastNumber) : JournalRecord;

/// <summary>Written before the segments of checkpoints that are no longer kept are removed.</summary>
internal sealed record CheckpointsDropped(IReadOnlyList<long> Numbers) : JournalRecord;

/// <summary>
/// This node has agreed to direct commits, so checkpoints in its <see cref="CommitLog"/> are committed. A release that
/// would ignore that file rejects a journal with this record.
/// </summary>
/// <param name="HalfBytes">The size of each half of the log.</param>
/// <param name="First">The generation of the first half.</param>
/// <param name="Second">The generation of the second half.</param>
/// <param name="Reserved">The backup may have checkpoints up to this number that this node lacks.</param>
internal sealed record DirectCommitsAgreed(int HalfBytes, long First, long Second, long Reserved) : JournalRecord
{
    /// <summary>Of the rule, its messages and the log's format.</summary>
    internal const int Version = 1;

    internal long GenerationOf(int half) => half == 0 ? First : Second;
}

/// <summary>The measurements of one checkpoint.</summary>
/// <param name="TakenAtMs">When it was taken, in milliseconds since 1970.</param>
/// <param name="PauseNs">How long the program was paused.</param>
/// <param name="DirtyPages">The number of pages that the jacket copied.</param>
/// <param name="StoredOctets">The size of its segment on disk, in bytes.</param>
/// <param name="Threads">The number of the program's threads.</param>
/// <param name="IsFull">True if it builds on no other checkpoint.</param>
internal sealed record CheckpointFigures(
    long TakenAtMs, long PauseNs, long DirtyPages, long StoredOctets, int Threads, bool IsFull);
