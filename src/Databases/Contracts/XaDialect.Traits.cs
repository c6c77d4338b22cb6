using System.Data;
using System.Data.Common;
using Ccr.Databases.Contracts;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>
/// What kinds of databases differ in beyond their words. Nobody asks which kind it is: who needs to know something asks
/// for that, and a kind that says nothing has nothing special.
/// </content>
public abstract partial class XaDialect
{
    /// <summary>True if a branch's name is first used when it is prepared.</summary>
    internal virtual bool NamesAtPrepare => false;

    /// <summary>True if the server sends nothing unasked, except before it closes the session.</summary>
    internal virtual bool IsSilentWhileIdle => false;

    /// <summary>Returns a row if a function may write, whose name in lower case is the parameter "name".</summary>
    internal virtual string? WritingFunctionQuery => null;

    /// <summary>True if only a notice shows that a commit has not reached the standbys.</summary>
    internal virtual bool NeedsNotices => false;

    /// <summary>
    /// True where nobody can end a prepared branch as long as the connection that prepared it is open.
    /// </summary>
    public virtual bool EndsOwnersFirst => false;

    /// <summary>
    /// True where stock drivers name what they prepare after their TransactionScope, so that it can be recognised.
    /// </summary>
    public virtual bool NamesScopes => false;

    /// <summary>
    /// True where COMMIT may do something for a transaction that has changed nothing, such as to send a notification.
    /// </summary>
    public virtual bool NotifiesAtCommit => false;

    /// <summary>
    /// A database that every server of this kind has: it is asked whether another one was dropped. Null: none is.
    /// </summary>
    public virtual string? Neighbour => null;

    /// <summary>
    /// The setting with which a driver takes part in a TransactionScope by itself; null where it has none.
    /// </summary>
    /// <param name="driver">The driver's assembly: "Npgsql".</param>
    public virtual string? EnlistSettingOf(string driver) => null;

    /// <summary>A prepared branch's name as it is copied into a statement.</summary>
    public virtual string Quoted(string branch) => SqlText.Literal(branch);

    /// <summary>
    /// How an administrator ends a prepared branch without Ccr, as the end of a sentence: ": XA COMMIT ...".
    /// </summary>
    public virtual string EndingByHand(PreparedBranch branch) => ".";

    /// <summary>
    /// Throws, with what to do, unless the connection leads to a server that takes changes
    /// (<see cref="Primary.RequireAsync"/>).
    /// </summary>
    public virtual Task RequirePrimaryAsync(DbConnection connection, CancellationToken cancel = default) =>
        Task.CompletedTask;

    /// <summary>True where <see cref="IdentityAsync"/> has an answer.</summary>
    public virtual bool HasIdentity => false;

    /// <summary>
    /// What tells the connection's database from every other one, however it is reached. What stands behind the last
    /// '/' may change when a copy takes its place, and tells it from a copy that stands beside it. Null: it does not
    /// say.
    /// </summary>
    public virtual Task<string?> IdentityAsync(DbConnection connection, CancellationToken cancel = default) =>
        Task.FromResult<string?>(null);

    /// <summary>True when the server says that a database was dropped; false where that is not certain.</summary>
    /// <param name="neighbour">A connection to <see cref="Neighbour"/>.</param>
    /// <param name="identity">What <see cref="IdentityAsync"/> said of it.</param>
    /// <param name="cancel">Ends it early.</param>
    public virtual Task<bool> IsDroppedAsync(
        DbConnection neighbour, string identity, CancellationToken cancel = default) => Task.FromResult(false);

    /// <summary>
    /// The isolation level that a branch gets for which none is asked, where the driver has to be told; unspecified:
    /// the driver leaves it to the database.
    /// </summary>
    public virtual Task<IsolationLevel> DefaultLevelAsync(
        DbConnection connection, CancellationToken cancel = default) => Task.FromResult(IsolationLevel.Unspecified);

    /// <summary>
    /// Makes COMMIT and PREPARE fail in the open transaction, and returns a text that identifies that transaction. The
    /// caller blocks. The number differs for each guard of a transaction.
    /// </summary>
    internal virtual ValueTask<string?> AddGuardAsync(DbConnection connection, int number) => default;

    /// <summary>Undoes <see cref="AddGuardAsync"/>, and returns the text for the present transaction.</summary>
    internal virtual ValueTask<string?> RemoveGuardsAsync(DbConnection connection, CancellationToken cancel) => default;

    /// <summary>
    /// Begins a branch whose session can write nothing after a rollback, until <see cref="AllowWritesAsync"/>.
    /// </summary>
    internal virtual ValueTask<(DbTransaction? Transaction, bool IsGuarded)> BeginGuardedAsync(
        DbConnection connection, string branch, IsolationLevel isolation, string? tag, CancellationToken cancel) =>
        throw new NotSupportedException();

    /// <summary>Returns false if the session must be closed.</summary>
    internal virtual Task<bool> AllowWritesAsync(DbConnection connection) => Task.FromResult(true);

    /// <summary>Null unless the engine has advisory locks that end with a transaction.</summary>
    internal virtual AdvisoryLockSql? AdvisoryLocks => null;

    /// <summary>True if this error of a prepare may come from a setting of the server.</summary>
    internal virtual bool MayForbidPrepare(Exception? error) => false;

    /// <summary>The setting that keeps the server from preparing any transaction, with its remedy. Or null.</summary>
    internal virtual Task<string?> WhyNoPrepareAsync(DbConnection connection, CancellationToken cancel) =>
        Task.FromResult<string?>(null);

    /// <summary>Gives an idle session the state of a new one. If this fails, the session must be closed.</summary>
    internal virtual Task ResetSessionAsync(DbConnection connection) => Task.FromException(new NotSupportedException());

    /// <summary>The level that a branch has, if it has begun with Unspecified or ReadUncommitted.</summary>
    internal virtual Task<IsolationLevel> EffectiveLevelAsync(
        DbConnection connection, IsolationLevel begunWith, CancellationToken cancel) => Task.FromResult(begunWith);

    /// <summary>
    /// True where a statement that is prepared in the connection stands there for the next transaction, too
    /// (<see cref="XaDatabase.KeepsStatements"/>).
    /// </summary>
    public virtual ValueTask<bool> KeepsStatementsAsync(
        DbConnection connection, CancellationToken cancel = default) => new(false);

    /// <summary>True when the session had lost a statement that was prepared in it.</summary>
    public virtual bool IsLossOfStatement(Exception exception) => false;

    /// <summary>True when an error says that another program of this user has a branch of that name.</summary>
    internal virtual Task<bool> IsNameTakenAsync(DbConnection connection, string branch, DbException error) =>
        Task.FromResult(false);

    /// <summary>True where a crash may undo a confirmed one-phase commit of the connection's branch.</summary>
    internal virtual bool MayLoseOnePhase(DbConnection connection) => false;

    /// <summary>True if a standby and a read-only transaction reject a write with the same error.</summary>
    internal virtual bool HasAmbiguousReadOnlyError => false;

    /// <summary>True if the engine has tables whose writes a rollback does not undo.</summary>
    internal virtual bool MayKeepWrites => false;

    /// <summary>
    /// Asks whether the rollback in the session's last statement has left writes behind. Never throws. The answer goes
    /// to <see cref="KeptWritesOf"/>.
    /// </summary>
    internal virtual Task LookForKeptWritesAsync(DbConnection connection, CancellationToken cancel) =>
        Task.CompletedTask;

    /// <summary>The error for an incomplete rollback in the connection's branch, or null.</summary>
    internal virtual Refusal? KeptWritesOf(DbConnection connection) => null;

    /// <summary>Prepares a branch that this connection will end, by <see cref="EndPreparedAsync"/>.</summary>
    internal virtual ValueTask<PrepareResult> PrepareOwnAsync(
        DbConnection connection, string branch, BranchMode mode, SessionHints hints, CancellationToken cancel) =>
        new(PrepareAsync(connection, branch, mode, cancel));

    internal virtual ValueTask<EndResult> EndPreparedAsync(
        DbConnection connection, string branch, bool commits, PreparedSession session, CancellationToken cancel) => new(
        commits ? CommitPreparedAsync(connection, branch, cancel) : RollbackPreparedAsync(connection, branch, cancel));

    /// <summary>
    /// Returns when the synchronous standbys have the commits that the server has shown so far. Call it before acting
    /// on a commit that was only read. Throws where they have not confirmed.
    /// </summary>
    internal virtual Task AwaitStandbysAsync(DbConnection connection, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>A scan whose statement the session may keep prepared.</summary>
    internal virtual Task<IReadOnlyList<PreparedBranch>> ScanAsync(
        DbConnection connection, bool prepares, CancellationToken cancel) => ScanAsync(connection, cancel);

    /// <summary>Null unless Ccr can wait for standbys that the server does not wait for.</summary>
    internal virtual StandbySql? StandbysOf(TimeProvider time) => null;

    /// <summary>Overrides the server's defaults in a session that only the manager uses.</summary>
    internal virtual Task SetUpOwnSessionAsync(DbConnection connection, CancellationToken cancel) => Task.CompletedTask;

    /// <summary><see cref="ServerLife.Started"/> alone; 0 where the server does not say.</summary>
    internal virtual Task<long> StartedAsync(DbConnection connection, CancellationToken cancel) => Task.FromResult(0L);

    /// <summary>Null where the engine does not say. A standby rejects it, and so do some cloud databases.</summary>
    internal virtual Task<ServerLook?> LookAsync(DbConnection connection, CancellationToken cancel) =>
        Task.FromResult<ServerLook?>(null);
}
