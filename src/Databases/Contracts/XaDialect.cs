using System.Data;
using System.Data.Common;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// The words in which one kind of database begins, prepares, ends and lists branches, over any ADO.NET driver of it.
/// Stateless: what a branch is called is a text, <see cref="NativeName"/>'s or a scan's. A connection is used by one
/// caller at a time. What a database or driver says is returned as a value; only a misuse is thrown.
/// </summary>
public abstract partial class XaDialect : ISessionDialect
{
    /// <summary>"PostgreSQL", for sentences.</summary>
    public abstract string Product { get; }

    /// <summary>The name of a branch in this kind of database.</summary>
    /// <exception cref="XaNameException">The identifiers do not fit.</exception>
    public abstract string NativeName(XaName name);

    /// <summary>
    /// Begins the branch on a connection that has no transaction. Throws what the driver throws: nothing has begun
    /// then.
    /// </summary>
    /// <returns>The driver's own transaction, where the branch is one.</returns>
    public abstract Task<DbTransaction?> BeginAsync(
        DbConnection connection, string branch, IsolationLevel isolation = IsolationLevel.Unspecified,
        BranchMode mode = BranchMode.ReadWrite, CancellationToken cancel = default);

    /// <summary>The same. It also marks the session, where the connection string cannot do that (ADR 0021).</summary>
    internal virtual ValueTask<DbTransaction?> BeginTaggedAsync(
        DbConnection connection, string branch, IsolationLevel isolation, BranchMode mode, string? tag,
        CancellationToken cancel) => new(BeginAsync(connection, branch, isolation, mode, cancel));

    /// <summary>
    /// Prepares the branch that was begun on the connection. Ready only by the database's word; after Refused and
    /// NoChange the connection has no transaction.
    /// </summary>
    public abstract Task<PrepareResult> PrepareAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite,
        CancellationToken cancel = default);

    /// <summary>
    /// Has the transaction of this connection written anything so far? True where the database does not say. Throws
    /// what the driver throws.
    /// </summary>
    public virtual ValueTask<bool> HasChangedAsync(DbConnection connection, CancellationToken cancel = default) =>
        new(true);

    /// <summary>True only if a COMMIT would store nothing, here or at a foreign server.</summary>
    internal virtual ValueTask<bool> HasOnlyReadAsync(DbConnection connection, CancellationToken cancel) => new(false);

    /// <summary>Commits a prepared branch, on any connection to its database that has no transaction.</summary>
    public abstract Task<EndResult> CommitPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default);

    /// <summary>Rolls a prepared branch back, on any connection to its database that has no transaction.</summary>
    public abstract Task<EndResult> RollbackPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default);

    /// <summary>
    /// Commits the branch that was begun on the connection and not prepared: it is the only one, or it only read.
    /// </summary>
    /// <param name="connection">Where it was worked in.</param>
    /// <param name="branch">Its name.</param>
    /// <param name="mode">How it was begun.</param>
    /// <param name="use">How the driver is called.</param>
    /// <param name="cancel">Ends the wait for an answer.</param>
    public abstract Task<OnePhaseResult> CommitOnePhaseAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite, DriverUse use = default,
        CancellationToken cancel = default);

    /// <summary>Rolls back the branch that was begun on the connection and not prepared.</summary>
    public abstract Task<EndResult> RollbackAsync(
        DbConnection connection, string branch, CancellationToken cancel = default);

    /// <summary>Every prepared branch that the database shows, ours or not.</summary>
    public abstract Task<IReadOnlyList<PreparedBranch>> ScanAsync(
        DbConnection connection, CancellationToken cancel = default);

    /// <summary>What each prepared branch costs; for people, not for every scan.</summary>
    public abstract Task<IReadOnlyList<OrphanDetails>> OrphansAsync(
        DbConnection connection, CancellationToken cancel = default);

    /// <summary>The number of the connection's backend; asks the database only if the driver does not know.</summary>
    public abstract ValueTask<int> BackendOfAsync(DbConnection connection, CancellationToken cancel = default);

    /// <summary>What another connection's backend is doing.</summary>
    public abstract Task<BackendState> StateOfBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default);

    /// <summary>
    /// Ends another connection's backend; false when there was none. It may take a moment to be gone.
    /// </summary>
    public abstract Task<bool> EndBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default);

    /// <summary>What became of a transaction (<see cref="BranchNote.Xid"/>).</summary>
    public abstract Task<TransactionFate> SettleAsync(
        DbConnection connection, ulong xid, CancellationToken cancel = default);

    /// <summary>What became of several transactions, in their order; where it can be, in one round trip.</summary>
    public virtual async Task<IReadOnlyList<TransactionFate>> SettleAllAsync(
        DbConnection connection, IReadOnlyList<ulong> xids, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(xids);
        TransactionFate[] fates = new TransactionFate[xids.Count];
        for (int i = 0; i < fates.Length; i++)
        {
            fates[i] = await SettleAsync(connection, xids[i], cancel).ConfigureAwait(false);
        }

        return fates;
    }

    /// <summary>
    /// What became of prepared branches, in their order: by the numbers of their transactions, as far as these are
    /// still theirs (<see cref="TransactionFate.Doubtful"/>).
    /// </summary>
    public virtual Task<IReadOnlyList<TransactionFate>> FatesAsync(
        DbConnection connection, IReadOnlyList<BranchNote> notes, CancellationToken cancel = default) =>
        SettleAllAsync(connection, [.. notes.Select(note => note.Xid)], cancel);

    /// <summary>Which life of the server this is; null where it does not say.</summary>
    public virtual Task<ServerLife?> LifeAsync(DbConnection connection, CancellationToken cancel = default) =>
        Task.FromResult<ServerLife?>(null);

    /// <summary>
    /// True when the database may have crashed since: it may have given numbers of transactions again that were not on
    /// its disk (<see cref="SettleAsync"/>).
    /// </summary>
    /// <param name="connection">Opened since.</param>
    /// <param name="since">How long ago.</param>
    /// <param name="cancel">Ends it early.</param>
    public virtual Task<bool> HasCrashedAsync(
        DbConnection connection, TimeSpan since, CancellationToken cancel = default) => Task.FromResult(true);

    /// <summary>
    /// True when this is the server that was asked to commit, and it has lost nothing since: neither did it crash, nor
    /// has a copy taken its place. Only then the number of a transaction means the same transaction.
    /// </summary>
    /// <param name="connection">Opened since.</param>
    /// <param name="life"><see cref="OnePhaseResult.Life"/>.</param>
    /// <param name="since">How long ago that was.</param>
    /// <param name="cancel">Ends it early.</param>
    public virtual async Task<bool> IsSameLifeAsync(
        DbConnection connection, long life, TimeSpan since, CancellationToken cancel = default) =>
        !await HasCrashedAsync(connection, since, cancel).ConfigureAwait(false);

    /// <summary>
    /// Reads settings and rights, for a database that shall have up to <paramref name="branches"/> prepared branches
    /// at a time. Empty when all is well.
    /// </summary>
    public abstract Task<IReadOnlyList<RegistrationFinding>> CheckAtRegistrationAsync(
        DbConnection connection, int branches, CancellationToken cancel = default);

    /// <summary>A driver's exception as a refusal: what is wrong and what to do.</summary>
    public abstract Refusal Translate(Exception exception);

    /// <summary>
    /// True for what drivers throw when a statement fails or a connection is lost. Not all of it is a
    /// <see cref="DbException"/>: MySqlConnector lets the error of a broken socket through.
    /// </summary>
    public static bool IsOfDriver(Exception exception) => exception
        is DbException or SocketException or IOException or InvalidOperationException or TimeoutException;

    private protected static async ValueTask<int> AskForBackendAsync(
        DbConnection connection, string query, CancellationToken cancel) =>
        DriverTraits.BackendOf(connection) is not 0 and var known ? known
        : (int)(await Sql.RowsAsync(connection, query, static row => row.Number(0), cancel).ConfigureAwait(false))[0];

    private protected virtual bool IsUnknownBranch(DbException error) => false;

    /// <summary>Runs the statements that end a branch, and returns their error as a result.</summary>
    private protected async Task<EndResult> EndAsync(Func<Task> end)
    {
        try
        {
            await end().ConfigureAwait(false);
            return EndResult.Done;
        }
        catch (Exception e)
        {
            return EndAfter(Sql.FirstOf(e));
        }
    }

    private protected EndResult EndAfter(Exception e) => e is DbException error && IsUnknownBranch(error)
        ? EndResult.Absent(Translate(e), e)
        : EndResult.Unknown(Translate(e), e);

    internal Refusal EndedBefore(Exception exception) => new(RefusalCode.AssociationLost,
        $"{Product} closed the session before the commit, so nothing was committed: retry as a new transaction. "
        + $"{exception.Message}");

    // PostgreSQL's answer when it has no room for a prepared transaction; Npgsql gives the connection up all the same.
    private const string OutOfMemory = "53200";

    /// <summary>
    /// True when the exception is the database's own answer to a statement, so that the statement surely failed. A
    /// lost connection, a cancelled or interrupted statement and a database that is going down are no answers.
    /// </summary>
    protected internal static bool IsAnswer(Exception exception, DbConnection connection) =>
        DatabaseErrors.IsRejection(exception)
        && (connection.State == ConnectionState.Open || exception is DbException { SqlState: OutOfMemory });
}
