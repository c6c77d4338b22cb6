using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// The lifecycle of a group and its checkpoints, for everything that takes part beside the local processes: parts on
/// other nodes, the backup and the doors. They are called in that order, unless a member says otherwise. The members
/// are listed in the order in which they happen. A participant that cannot do its step throws
/// <see cref="CheckpointFailedException"/>.
/// </summary>
internal interface ICheckpointParticipant
{
    /// <summary>
    /// Whether it records state of its own while the program is paused. If so, a single process is also paused as a
    /// group: only then are the steps from <see cref="PausingAsync"/> to <see cref="ChannelsSavedAsync"/> called.
    /// </summary>
    bool JoinsPause => false;

    /// <summary>Whether it needs <see cref="PausedAsync"/>, which a single process can offer too.</summary>
    bool ObservesPause => false;

    /// <summary>How many clients had a response waiting at the last pause.</summary>
    long WaitingClients => 0;

    /// <summary>
    /// Whether the next scheduled checkpoint may commit without the managers (ADR 38). It then has
    /// <see cref="ReplicateAsync"/> in place of all steps that concern a transaction.
    /// </summary>
    bool AllowsDirectCommit => false;

    /// <summary>The program is about to be started or restarted on this node.</summary>
    /// <param name="restart">Null if it starts from the beginning.</param>
    /// <param name="notices">Receives what the start is waiting for.</param>
    /// <param name="cancellation">Cancels the start.</param>
    Task StartingAsync(RestartRequest? restart, ILogger notices, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <summary>A restart has chosen its checkpoint, and is about to restore the processes.</summary>
    /// <param name="number">The checkpoint.</param>
    /// <param name="request">If it names the checkpoint, later ones are undone on purpose.</param>
    /// <param name="cancellation">Cancels the restart.</param>
    Task RestoringAsync(long number, RestartRequest request, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>All processes are restored, and none runs yet.</summary>
    Task RestoredAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>The scheduler is about to open a transaction. Its previous one has ended.</summary>
    void Scheduling()
    {
    }

    /// <summary>The scheduler has opened its transaction. It disposes of the result when that has ended.</summary>
    ITransactionWatch? WatchScheduled() => null;

    /// <summary>A transaction, scheduled or not, has locked the group. A result rejects the transaction.</summary>
    Task<Refusal?> BeginningAsync(BranchContext branch, CancellationToken cancellation) =>
        Task.FromResult<Refusal?>(null);

    /// <summary>The second round of the same: adds the branches that depend on the group's parts.</summary>
    Task<Refusal?> AddPartBranchesAsync(BranchContext branch, CancellationToken cancellation) =>
        Task.FromResult<Refusal?>(null);

    /// <summary>Another participant has rejected the transaction in one of those two rounds.</summary>
    void Rejected(AtomicActionId action, string why)
    {
    }

    /// <summary>
    /// Surrounds all attempts to take the checkpoint of a transaction. The first participant is the innermost.
    /// </summary>
    Task<StoredCheckpoint> TakeAsync(
        BranchContext branch, Func<Task<StoredCheckpoint>> take, CancellationToken cancellation) => take();

    /// <summary>An attempt begins: all processes can be paused, and none is yet.</summary>
    Task PausingAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>All processes are paused, and nothing is saved yet.</summary>
    Task PausedAsync(long number, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Their pipes and sockets are saved, and they are still paused.</summary>
    Task ChannelsSavedAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>All processes are saved. If it returns true, they stay paused until it resumes them.</summary>
    bool KeepsPaused(Func<Task> resume) => false;

    /// <summary>The program has resumed, and the attempt's checkpoint is stored.</summary>
    Task StoredAsync(long number, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>The attempt has failed, at any step. Another one may follow.</summary>
    void AttemptFailed(string why)
    {
    }

    /// <summary>An attempt has succeeded everywhere. This is the last step before the branch is prepared.</summary>
    /// <param name="branch">The group's branch.</param>
    /// <param name="taken">The checkpoint.</param>
    /// <param name="isScheduled">The scheduler opened the transaction, so no other resource takes part.</param>
    /// <param name="cancellation">Cancels the step.</param>
    Task PreparingAsync(
        BranchContext branch, StoredCheckpoint taken, bool isScheduled, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <summary>Completes when a direct commit is durable on other nodes. This node flushes it meanwhile.</summary>
    Task ReplicateAsync(StoredCheckpoint taken, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// The scheduler's checkpoint has committed on every node. Called in reverse order, so that responses leave
    /// first.
    /// </summary>
    void Committed(long number)
    {
    }

    /// <summary>The program has ended, by itself or by a signal.</summary>
    Task ProgramEndedAsync(ProgramExit exit) => Task.CompletedTask;
}

/// <summary>
/// Lets a participant give up a transaction of <see cref="CheckpointScheduler"/> that waits for it, and learn that one
/// failed. It comes from <see cref="ICheckpointParticipant.WatchScheduled"/>.
/// </summary>
internal interface ITransactionWatch : IDisposable
{
    /// <summary>Cancelled when the scheduler must stop waiting for the outcome.</summary>
    CancellationToken Abandoned { get; }

    /// <summary>The checkpoint was taken, but did not commit at every branch.</summary>
    void Failed(string why);
}

/// <summary>How the program ended. Each participant sees it in turn, once the launcher has exited.</summary>
/// <param name="code">The program's exit code, or 128 plus a signal.</param>
internal sealed class ProgramExit(int code)
{
    internal int Code => code;

    /// <summary>Null unless it was ended on purpose.</summary>
    internal ProgramEnd? Planned { get; init; }

    /// <summary>A service has ended before it told anybody anything. Its held output is dropped.</summary>
    internal bool IsFailedStart { get; init; }

    /// <summary>Set by the backup's participant if the backup has taken over in a switchover.</summary>
    internal bool IsTakenOver { get; set; }

    /// <summary>Set by the backup's participant if the backup has not confirmed the exit, and may fail over.</summary>
    internal bool MayResumeElsewhere { get; set; }
}
