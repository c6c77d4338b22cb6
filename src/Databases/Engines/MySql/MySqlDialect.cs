using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// MariaDB 10.5 and later, and MySQL 8.0.30 and later, by their XA statements. A prepared branch belongs to its
/// connection until that has ended: in MariaDB another session's XA COMMIT is answered with "unknown" (1397) as long,
/// so whoever finishes somebody else's branch ends that one's backend first. Whether a branch wrote anything the server
/// does not say; only a branch that was begun as read-only drops out.
/// </summary>
public sealed partial class MySqlDialect : XaDialect, ISessionDialect, IGuardedDialect
{
    private const string UnknownXid = "XAE04";
    private const string DuplicateXid = "XAE08";
    private const string WorkOutside = "XAE09";

    // LIMIT overrides sql_select_limit.
    private const string HasBinaryLog = "SELECT 1 FROM DUAL WHERE @@log_bin LIMIT 1";

    /// <summary>
    /// MySQL has no conditional statement outside a procedure. So this assignment changes nothing, or fails with error
    /// 1231, whose message quotes the value. Some versions of read_only have more states than ON and OFF.
    /// </summary>
    private const string FailIfReadOnly = "SET SESSION completion_type = "
        + "IF(CONCAT(@@global.read_only) IN ('0', 'OFF'), @@session.completion_type, '--read-only')";

    /// <summary>The dialect; it has no state.</summary>
    public static MySqlDialect Instance { get; } = new();

    /// <inheritdoc/>
    public override string Product => "MySQL or MariaDB";

    internal override string WritingFunctionQuery => """
        SELECT 1 FROM information_schema.routines WHERE lower(routine_name) = @name AND routine_type = 'FUNCTION'
            AND sql_data_access NOT IN ('NO SQL', 'READS SQL DATA')
        """;

    char ISessionDialect.Quote => '`';

    /// <inheritdoc/>
    public override bool EndsOwnersFirst => true;

    internal override bool IsSilentWhileIdle => true;

    /// <inheritdoc/>
    public override string? EnlistSettingOf(string driver) =>
        driver is "MySqlConnector" or "MySql.Data" ? "AutoEnlist" : null;

    /// <inheritdoc/>
    /// <remarks>The name is three literals as it is.</remarks>
    public override string Quoted(string branch) => branch;

    /// <inheritdoc/>
    public override string EndingByHand(PreparedBranch branch) =>
        $": XA COMMIT {branch.NativeName} or XA ROLLBACK {branch.NativeName}.";

    /// <inheritdoc/>
    public override string NativeName(XaName name)
    {
        (string gtrid, string bqual) = name.ToXid();
        return XidLiteral.Of(gtrid, bqual, XaName.FormatId);
    }

    /// <inheritdoc/>
    public override Task<DbTransaction?> BeginAsync(
        DbConnection connection, string branch, IsolationLevel isolation = IsolationLevel.Unspecified,
        BranchMode mode = BranchMode.ReadWrite, CancellationToken cancel = default) =>
        BeginTaggedAsync(connection, branch, isolation, mode, null, cancel).AsTask();

    /// <summary>Marks the session with a named lock. The pool's reset releases it, so each branch takes it.</summary>
    internal static string Tagging(string tag) => $"DO {LockOf(tag)}";

    internal override async ValueTask<DbTransaction?> BeginTaggedAsync(
        DbConnection connection, string branch, IsolationLevel isolation, BranchMode mode, string? tag,
        CancellationToken cancel)
    {
        KeptWrites.Remove(connection);
        if (mode == BranchMode.ReadOnly)
        {
            string tagging = tag is null ? "" : $"{Tagging(tag)};";
            await Sql.ExecuteAsync(connection, $"{tagging}{LevelOf(isolation)}START TRANSACTION READ ONLY", cancel)
                .ConfigureAwait(false);
            return null;
        }

        // The query of the settings takes the lock too.
        string begin = $"{LevelOf(isolation)}XA START {branch};SELECT {ServerSettings.Column(IsMariaDb(connection))}"
            + $"{(tag is null ? "" : $", {LockOf(tag)}")} LIMIT 1";
        ServerSettings.KeepFor(connection, await Sql.ScalarAsync(connection, begin, cancel).ConfigureAwait(false));
        return null;
    }

    IBranchGuard IGuardedDialect.CreateGuard(XaDatabase database) => new MySqlGuard(this, database);

    internal override ValueTask<PrepareResult> PrepareOwnAsync(
        DbConnection connection, string branch, BranchMode mode, SessionHints hints, CancellationToken cancel) =>
        mode == BranchMode.ReadWrite && hints.Guard is { } guard
            ? guard.PrepareAsync(connection, branch, cancel)
            : new(PrepareAsync(connection, branch, mode, cancel));

    /// <inheritdoc/>
    public override async Task<PrepareResult> PrepareAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite,
        CancellationToken cancel = default)
    {
        BranchNote note = new(DriverTraits.BackendOf(connection), 0);
        try
        {
            string order = mode == BranchMode.ReadOnly ? Commit : Preparing(connection, branch);
            await Sql.CommitAsync(connection, order, cancel).ConfigureAwait(false);
            return mode == BranchMode.ReadOnly ? PrepareResult.NoChange(note) : PrepareResult.Ready(note);
        }
        catch (Exception e)
        {
            return Sql.WasNotSent(e) ? PrepareResult.Refused(EndedBefore(e), e)
                : await IsUndoneAfterAsync(e, connection, branch).ConfigureAwait(false)
                ? PrepareResult.Refused(Translate(e), e)
                : PrepareResult.Unknown(note, Translate(e), e);
        }
    }

    /// <inheritdoc/>
    public override Task<EndResult> CommitPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) =>
        EndDetachedAsync(connection, branch, commits: true, cancel);

    /// <inheritdoc/>
    public override Task<EndResult> RollbackPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) =>
        EndDetachedAsync(connection, branch, commits: false, cancel);

    internal override ValueTask<EndResult> EndPreparedAsync(
        DbConnection connection, string branch, bool commits, PreparedSession session, CancellationToken cancel) =>
        new(EndAsync(() => Sql.CommitAsync(
            connection, commits ? Unlimited(connection, $"XA COMMIT {branch}") : $"XA ROLLBACK {branch}", cancel)));

    /// <inheritdoc/>
    public override async Task<OnePhaseResult> CommitOnePhaseAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite, DriverUse use = default,
        CancellationToken cancel = default)
    {
        BranchNote note = new(DriverTraits.BackendOf(connection), 0);
        try
        {
            string order = mode == BranchMode.ReadOnly ? Commit
                : NeedsTwoPhases(connection)
                ? $"{Preparing(connection, branch)};{Unlimited(connection, $"XA COMMIT {branch}")}"
                : $"XA END {branch};XA COMMIT {branch} ONE PHASE";
            await Sql.CommitAsync(connection, order, cancel, use.Blocks).ConfigureAwait(false);
            return new OnePhaseResult(OnePhaseOutcome.Committed, note, Refusal.None, null);
        }
        catch (Exception e) when (Sql.WasNotSent(e))
        {
            return new OnePhaseResult(OnePhaseOutcome.RolledBack, note, EndedBefore(e), e);
        }
        catch (Exception e)
        {
            bool over = await IsUndoneAfterAsync(e, connection, branch).ConfigureAwait(false);
            return new OnePhaseResult(
                over ? OnePhaseOutcome.RolledBack : OnePhaseOutcome.Unknown, note, Translate(e), e);
        }
    }

    /// <inheritdoc/>
    public override async Task<EndResult> RollbackAsync(
        DbConnection connection, string branch, CancellationToken cancel = default)
    {
        await LookForKeptWritesAsync(connection, cancel).ConfigureAwait(false); // a failed statement may roll back
        try
        {
            await Sql.ExecuteAsync(connection, $"XA END {branch}", cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (IsAnswer(e, connection))
        {
            // Ended before, or fit for nothing but XA ROLLBACK (1399, 1402, 1614), or no XA branch: what follows tells.
        }
        catch (Exception e)
        {
            return EndResult.Unknown(Translate(e), e);
        }

        EndResult end = await EndPreparedAsync(connection, branch, false, default, cancel).ConfigureAwait(false);
        await LookForKeptWritesAsync(connection, cancel).ConfigureAwait(false);
        bool isPlain = end.End == BranchEnd.Absent || end.Exception is DbException { SqlState: WorkOutside }
            || end.Exception?.Message.Contains("NON-EXISTING", StringComparison.Ordinal) == true; // MySQL's XA state
        return isPlain
            ? await EndAsync(() => Sql.ExecuteAsync(connection, Rollback, cancel)).ConfigureAwait(false) // read-only
            : end;
    }

    internal override Task<bool> IsNameTakenAsync(DbConnection connection, string branch, DbException error) =>
        Task.FromResult(error.SqlState == DuplicateXid || DriverTraits.NumberOf(error) == 1440);

    internal override bool MayLoseOnePhase(DbConnection connection) =>
        NeedsTwoPhases(connection) || ServerSettings.Of(connection) is { LossySetting: not null };

    /// <summary>
    /// True for a MariaDB with a binary log. There a branch that XA COMMIT ... ONE PHASE has confirmed can be merely
    /// prepared after a crash, and recovery would roll it back. A commit in two phases lasts.
    /// </summary>
    private static bool NeedsTwoPhases(DbConnection connection) =>
        ServerSettings.Of(connection) is { HasBinaryLog: true } && IsMariaDb(connection);

    /// <summary>The same for a connection without a branch.</summary>
    internal static async Task<bool> MayLoseOnePhaseAsync(DbConnection connection) => IsMariaDb(connection)
        && await Sql.ScalarAsync(connection, HasBinaryLog, CancellationToken.None).ConfigureAwait(false) is not null;

    internal override IDecisionStore DecisionsOf(Func<DbConnection> make)
    {
        using DbConnection connection = make();
        try
        {
            return new MySqlDecisions(this, connection.Database ?? "");
        }
        catch (DbException)
        {
            // MySqlConnector looks for the server's Unix socket here, which is missing while the server is down.
            DbConnectionStringBuilder settings = new() { ConnectionString = connection.ConnectionString };
            _ = settings.TryGetValue("Database", out object? name) || settings.TryGetValue("Initial Catalog", out name);
            return new MySqlDecisions(this, $"{name}");
        }
    }

    private static string LockOf(string tag) => $"GET_LOCK(CONCAT('ccr1/{tag}/', CONNECTION_ID()), 0)";

    /// <summary>
    /// A server prepares a branch although it has become read-only, and the new primary may never get that branch. The
    /// check after the prepare excludes that. The check before it spares the former primary a prepared branch. A
    /// MariaDB without a binary log has no replica.
    /// </summary>
    private static string Preparing(DbConnection connection, string branch)
    {
        string prepare = $"XA END {branch};{Unlimited(connection, $"XA PREPARE {branch}")}";
        return IsMariaDb(connection) && !NeedsTwoPhases(connection)
            ? prepare
            : $"{FailIfReadOnly};{prepare};{FailIfReadOnly}";
    }

    /// <summary>
    /// Rolls back after a failed prepare or commit. A read-only MariaDB rejects that, too. There the end of the session
    /// undoes the branch, or recovery does if the branch is prepared.
    /// </summary>
    private async Task<bool> IsUndoneAfterAsync(Exception error, DbConnection connection, string branch) =>
        IsAnswer(error, connection)
        && ((await RollbackAsync(connection, branch, CancellationToken.None).ConfigureAwait(false)).End
            != BranchEnd.Unknown || DatabaseErrors.IsOfReadOnlyServer(error));

    /// <summary>Ends a branch that another session may have prepared. See <see cref="InnoDbHandover"/>.</summary>
    private async Task<EndResult> EndDetachedAsync(
        DbConnection connection, string branch, bool commits, CancellationToken cancel)
    {
        try
        {
            if (!await InnoDbHandover.IsCompleteAsync(connection, cancel).ConfigureAwait(false))
            {
                ExplainedException attached = new(
                    RefusalCode.UnknownAction,
                    "This session cannot finish a branch of this name. It is finished, or the connection that prepared "
                    + "it is still open: close that one first.");
                return EndResult.Absent(attached.Refusal, attached);
            }
        }
        catch (Exception e) when (IsOfDriver(e) || e is OperationCanceledException)
        {
            return EndResult.Unknown(Translate(e), e);
        }

        return await EndPreparedAsync(connection, branch, commits, default, cancel).ConfigureAwait(false);
    }

    private protected override bool IsUnknownBranch(DbException error) =>
        error.SqlState == UnknownXid || DriverTraits.NumberOf(error) == 1397;

    private static string LevelOf(IsolationLevel isolation) => isolation switch
    {
        IsolationLevel.Unspecified => "",
        IsolationLevel.ReadUncommitted => "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;",
        IsolationLevel.ReadCommitted => "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;",
        IsolationLevel.RepeatableRead or IsolationLevel.Snapshot => "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;",
        IsolationLevel.Serializable => "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;",
        _ => throw new ArgumentOutOfRangeException(nameof(isolation), isolation, "There is no such isolation level."),
    };
}
