using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// An enlisted branch: the application works in it itself. It holds the connection to a database of its own node,
/// prepares the branch there and ends it; the manager decides, and recovers what the application leaves behind (SEM-9).
/// Calls come one at a time; those of different branches of an action side by side.
/// </summary>
public interface IApplicationBranch
{
    /// <summary>The database's name, as its node's manager knows it.</summary>
    string Database { get; }

    /// <summary>
    /// The branch, from <see cref="AtomicAction.NewBranch"/> or <see cref="BranchContext.NewBranch"/>.
    /// </summary>
    BranchId Branch { get; }

    /// <summary>What the manager needs to watch over it before it is prepared: "pid=4711".</summary>
    string Note { get; }

    /// <summary>
    /// True when it is known to have changed nothing: it is then ended by <see cref="CommitAloneAsync"/>, takes no part
    /// in the commitment, and need not be enlisted.
    /// </summary>
    bool IsReadOnly { get; }

    /// <summary>
    /// Has it changed anything so far? Costs a question to the database, and is asked only where the answer is likely
    /// to spare a commitment in two phases.
    /// </summary>
    ValueTask<bool> HasChangedAsync(CancellationToken cancellation);

    /// <summary>
    /// True when a branch that has changed nothing is to be committed behind the one that has: its COMMIT may still do
    /// something which others see, and cannot be refused.
    /// </summary>
    bool CommitsLast => false;

    /// <summary>Prepares: ready only when the database has said that it is prepared. Never throws.</summary>
    ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation);

    /// <summary>
    /// Commits what is prepared. <see cref="BranchEnd.HandedOver"/> when the answer was lost, or the branch is not
    /// there any more and this application did not end it: the database's Server finds out. Never throws.
    /// </summary>
    ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation);

    /// <summary>Undoes it, prepared or not. Never throws: what could not be undone is handed over.</summary>
    ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation);

    /// <summary>Commits the only branch of its action in one phase (SEM-5). Never throws.</summary>
    ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation);

    /// <summary>The outcome cannot be learnt here: leave the branch as it is, and free what holds it.</summary>
    ValueTask AbandonAsync();
}

/// <summary>A branch that can be committed by the thread that waits for it, so that no other is woken for it.</summary>
internal interface IBlockingBranch : IApplicationBranch
{
    /// <summary>As <see cref="IApplicationBranch.CommitAloneAsync"/>, and over when it returns.</summary>
    AloneEnd CommitAlone();
}

/// <summary>
/// A branch whose own COMMIT can be the decision about others, in the place of the manager's log (ADR 0012).
/// </summary>
internal interface IDecidingBranch : IApplicationBranch
{
    /// <summary>Its <see cref="CallName.Place"/>. Null unless any replica can tell a service the decision.</summary>
    long? CallPlace => null;

    /// <summary>The call that <see cref="DecideAsync"/> decides, instead of the action's other branches.</summary>
    CallName? Call { get; set; }

    /// <summary>
    /// True when the other one, once prepared, says by its name that this one's database decides: whoever recovers it
    /// asks there.
    /// </summary>
    bool DecidesFor(IApplicationBranch other);

    /// <summary>
    /// Commits it in one phase, and the decision with it: all others are prepared. Null: the answer was lost, and
    /// could not be had otherwise. Never throws.
    /// </summary>
    ValueTask<AloneEnd> DecideAsync(CancellationToken cancellation);
}

/// <summary>A branch in a database session, whose transaction can end before Ccr ends it.</summary>
internal interface ISessionBranch
{
    /// <summary>True if the engine has tables whose writes a rollback does not undo.</summary>
    bool MayKeepWrites => false;

    /// <summary>Set if the application's own SQL has ended the transaction. The branch must be rolled back.</summary>
    Refusal? EndedByApplication { get; }

    /// <summary>True if <see cref="TakeBackAsync"/> has something to do, as for a lent session.</summary>
    bool MustBeTakenBack => false;

    /// <summary>When it has taken its first advisory lock. Null without one, and before it was taken back.</summary>
    long? LockedAt => null;

    /// <summary>Before PREPARE: names the caller's database as the branch's decider, if that is possible.</summary>
    bool TryNameCaller(CallName call) => false;

    /// <summary>Ends the work in the session, before any branch commits. Returns why it cannot commit.</summary>
    ValueTask<Refusal?> TakeBackAsync(CancellationToken cancellation) => default;

    /// <summary>Ends the advisory locks that a deciding branch has kept beyond its commit. Never throws.</summary>
    Task ReleaseLocksAsync() => Task.CompletedTask;

    /// <summary>Marks the error as transient if it comes from the loss of this branch's connection.</summary>
    void NoteError(Exception error);

    /// <summary>Has the database end the session, which stops a running statement and frees all locks.</summary>
    /// <param name="why">The error message for the application's statements.</param>
    /// <param name="log">Gets a failure.</param>
    Task AbortAsync(string why, LineLog? log);

    /// <summary>True if the database says that the branch has written nothing, here or at a foreign server.</summary>
    ValueTask<bool> HasOnlyReadAsync(CancellationToken cancellation);

    /// <summary>False if the work has surely changed nothing in the branch.</summary>
    /// <param name="request">Only this request of a service counts. Null at the root.</param>
    /// <param name="isOutsideRun">Only what that request has done outside RunAsync counts.</param>
    ValueTask<bool> HasWrittenAsync(TransactionContext.Subordinate? request, bool isOutsideRun) => new(true);

    /// <summary>True if the server still works on a PREPARE without a response. False if it cannot be asked.</summary>
    Task<bool> IsStillPreparingAsync(CancellationToken cancellation);

    /// <summary>Repeats a rollback without a response on a new connection, if its server has a standby.</summary>
    Task<BranchEnd> RollbackAgainAsync();
}

/// <summary>A branch whose database may have registered itself with a manager of this process.</summary>
internal interface IRegisteredBranch
{
    /// <summary>True if its manager is known to recover it, so that no commit through the log has to show it.</summary>
    bool IsRecovered { get; }
}

/// <summary>How an enlisted branch voted.</summary>
public enum ApplicationVoteKind
{
    /// <summary>The database said that it is prepared.</summary>
    Ready,

    /// <summary>It changed nothing, and is over.</summary>
    NoChange,

    /// <summary>It cannot be committed, and is rolled back.</summary>
    Refused,

    /// <summary>The answer was lost: it may be prepared or not.</summary>
    Unknown,
}

/// <summary>The vote of an enlisted branch.</summary>
/// <param name="Kind">The vote.</param>
/// <param name="Note">When ready: what ends it when its owner cannot, "pid=4711;xid=815".</param>
/// <param name="Why">When refused or unknown: why.</param>
public sealed record ApplicationVote(ApplicationVoteKind Kind, string Note, Refusal? Why)
{
    /// <summary>It changed nothing, and is over.</summary>
    public static ApplicationVote NoChange { get; } = new(ApplicationVoteKind.NoChange, "", null);

    /// <summary>The database said that it is prepared.</summary>
    public static ApplicationVote Ready(string note) => new(ApplicationVoteKind.Ready, note, null);

    /// <summary>It cannot be committed, and is rolled back.</summary>
    public static ApplicationVote Refused(Refusal why) => new(ApplicationVoteKind.Refused, "", why);

    /// <summary>The answer was lost.</summary>
    public static ApplicationVote Unknown(Refusal why) => new(ApplicationVoteKind.Unknown, "", why);
}

/// <summary>How a branch ended that was the only one of its action.</summary>
/// <param name="Committed">True, false, or null: the answer was lost, and could not be settled.</param>
/// <param name="Why">When not committed: why.</param>
public sealed record AloneEnd(bool? Committed, Refusal? Why)
{
    /// <summary>
    /// With false: the answer was lost, and no decision was found afterwards. It may have been committed, carried out
    /// by the manager, and forgotten; it was not, if a branch that waited for it is still there.
    /// </summary>
    public bool IsPresumed { get; init; }

    /// <summary>A deciding branch could not write its decision. It is still open, and can be prepared.</summary>
    internal bool IsDeclined { get; init; }

    /// <summary>It is committed.</summary>
    public static AloneEnd Done { get; } = new(true, null);
}
