using System.Data;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// PostgreSQL 13 and later. PREPARE TRANSACTION and COMMIT answer with the tag ROLLBACK, and no error, when the
/// transaction has failed before or is none any more, and drivers do not show the tag (npgsql#6641). So each is sent
/// in one batch, one round trip, behind a question for the transaction's number: the question fails in a failed
/// transaction, and a number proves that the block still stands; only then PREPARE's success means "prepared".
/// </summary>
public sealed partial class PostgreSqlDialect : XaDialect, ISessionDialect
{
    private const string XidQuestion = "SELECT pg_catalog.pg_current_xact_id_if_assigned()";
    private const string OnlyReadQuestion =
        XidQuestion + " IS NULL AND NOT EXISTS (SELECT 1 FROM pg_catalog.pg_foreign_table)";
    private const string Life = "pg_catalog.pg_postmaster_start_time()"; // read from memory, so it is cheap
    private const string Undefined = "42704";
    private const string InvalidParameter = "22023"; // of a transaction number: it was never given

    /// <summary>The dialect; it has no state.</summary>
    public static PostgreSqlDialect Instance { get; } = new();

    /// <inheritdoc/>
    public override string Product => "PostgreSQL";

    /// <inheritdoc/>
    public override string NativeName(XaName name) => name.ToGid();

    internal override bool NamesAtPrepare => true;

    internal override bool NeedsNotices => true;

    internal override string WritingFunctionQuery => """
        SELECT 1 FROM pg_catalog.pg_proc WHERE lower(proname) = @name AND provolatile = 'v'
            AND (pronamespace <> 'pg_catalog'::regnamespace
                OR proname ~ '^(pg_notify|setval|lowrite|lo_(creat|from|import|put|trunc|unlink))')
        """;

    internal override bool HasAmbiguousReadOnlyError => true;

    /// <inheritdoc/>
    public override Task<DbTransaction?> BeginAsync(
        DbConnection connection, string branch, IsolationLevel isolation = IsolationLevel.Unspecified,
        BranchMode mode = BranchMode.ReadWrite, CancellationToken cancel = default) =>
        BeginOwnAsync(connection, isolation, mode, cancel).AsTask();

    /// <inheritdoc/>
    public override Task<PrepareResult> PrepareAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite,
        CancellationToken cancel = default) =>
        PrepareOwnAsync(connection, branch, mode, new SessionHints { ReadsSettings = true }, cancel).AsTask();

    /// <summary>
    /// A pooler takes the session back after PREPARE. Transactions that wait for the branch's locks can then fill the
    /// pool, and leave no session for COMMIT PREPARED. So behind one, an empty transaction keeps it.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    internal override async ValueTask<PrepareResult> PrepareOwnAsync(
        DbConnection connection, string branch, BranchMode mode, SessionHints hints, CancellationToken cancel)
    {
        bool prepares = mode != BranchMode.ReadOnly;
        Exchange exchange = new(connection)
        {
            Hints = prepares ? hints : null,
            Pins = prepares && hints.Pins,
            ReadsSettings = prepares && hints.ReadsSettings,
            ReadsSenders = prepares && hints.Standbys is { MustAsk: true },
        };
        try
        {
            await exchange.RunAsync(prepares ? branch : null, oneByOne: false, default, cancel).ConfigureAwait(false);
            exchange.Finish();
        }
        catch (Exception e)
        {
            exchange.Finish();
            Refusal why = e is DbException { SqlState: NoTransaction } ? OverBefore : Translate(e);
            return exchange.IsEndedBefore(e) ? PrepareResult.Refused(EndedBefore(e), e)
                : IsAnswer(e, connection) && await IsClearedAsync(connection).ConfigureAwait(false)
                ? PrepareResult.Refused(why, e)
                : PrepareResult.Unknown(exchange.Note, why, e);
        }

        return !prepares ? PrepareResult.NoChange(exchange.Note)
            : exchange.Note.Xid != 0 ? await ReadyAsync(connection, exchange, cancel).ConfigureAwait(false)
            : await DropOutAsync(connection, branch, exchange, cancel).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async ValueTask<bool> HasChangedAsync(
        DbConnection connection, CancellationToken cancel = default) =>
        await Sql.ScalarAsync(connection, XidQuestion, cancel).ConfigureAwait(false) is not null;

    /// <summary>A write to a foreign table gets no transaction ID here, so a database with one is never sure.</summary>
    internal override async ValueTask<bool> HasOnlyReadAsync(DbConnection connection, CancellationToken cancel) =>
        await Sql.ScalarAsync(connection, OnlyReadQuestion, cancel).ConfigureAwait(false) is true;

    /// <inheritdoc/>
    public override async Task<OnePhaseResult> CommitOnePhaseAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite, DriverUse use = default,
        CancellationToken cancel = default)
    {
        if (use.Transaction is { } own && EndBefore(own) is { } why)
        {
            return new OnePhaseResult(OnePhaseOutcome.RolledBack, default, why, null);
        }

        Exchange exchange = new(connection)
        {
            ReadsPosition = use.ReadsPosition,
            ReadsSenders = use.ReadsSenders,
            Flushes = use.Flushes,
        };
        try
        {
            await exchange.RunAsync(branch: null, oneByOne: true, use, cancel).ConfigureAwait(false);
            exchange.Finish();
            return new OnePhaseResult(OnePhaseOutcome.Committed, exchange.Note, Refusal.None, null)
            {
                Life = exchange.Life,
                Position = exchange.Position,
                Senders = exchange.Senders,
            };
        }
        catch (Exception thrown)
        {
            exchange.Finish();
            Exception e = Sql.FirstOf(thrown);
            if (exchange.IsEndedBefore(e))
            {
                return new OnePhaseResult(OnePhaseOutcome.RolledBack, exchange.Note, EndedBefore(e), e);
            }

            bool over = (IsAnswer(e, connection) && await IsClearedAsync(connection).ConfigureAwait(false))
                || (mode == BranchMode.ReadOnly && exchange is { IsNumberKnown: true, Note.Xid: 0 }); // no write
            return new OnePhaseResult(
                over ? OnePhaseOutcome.RolledBack : OnePhaseOutcome.Unknown, exchange.Note, Translate(e), e)
            {
                Life = exchange.Life,
                Position = exchange.Position,
            };
        }
    }

    /// <inheritdoc/>
    public override Task<EndResult> RollbackAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) =>
        EndAsync(() => Sql.ExecuteAsync(connection, "ROLLBACK", cancel));

    private async ValueTask<DbTransaction?> BeginOwnAsync(
        DbConnection connection, IsolationLevel isolation, BranchMode mode, CancellationToken cancel)
    {
        await StandbyWarnings.RequireAsync(connection, cancel).ConfigureAwait(false);
        if (mode == BranchMode.ReadWrite)
        {
            // Npgsql sends it with the first statement, and with READ COMMITTED where no level is given.
            IsolationLevel level = isolation == IsolationLevel.Unspecified
                ? await DefaultLevelAsync(connection, cancel).ConfigureAwait(false)
                : isolation;
            DbTransaction own = await connection.BeginTransactionAsync(level, cancel).ConfigureAwait(false);
            if (level == IsolationLevel.Serializable && DriverTraits.MayBeHotStandby(connection))
            {
                // A standby rejects that BEGIN, and still runs the statement that was sent with it. After a promotion
                // between the two, that statement would commit by itself. So it must not be the application's.
                await Sql.ExecuteAsync(connection, "SHOW transaction_isolation", cancel).ConfigureAwait(false);
            }

            return own;
        }

        await Sql.ExecuteAsync(connection, $"BEGIN{WordsOf(isolation)} READ ONLY", cancel).ConfigureAwait(false);
        return null;
    }

    /// <summary>A branch is ready only when a failover to a synchronous standby would keep it.</summary>
    private async ValueTask<PrepareResult> ReadyAsync(
        DbConnection connection, Exchange exchange, CancellationToken cancel)
    {
        try
        {
            if (exchange.Session.MayMissStandbys)
            {
                await PostgreSqlStandbys.AwaitAsync(connection, cancel, exchange.Pins).ConfigureAwait(false);
            }

            return PrepareResult.Ready(exchange.Note) with
            {
                Life = exchange.Life,
                Session = exchange.Session,
                Senders = exchange.Senders,
            };
        }
        catch (Exception e)
        {
            return PrepareResult.Unknown(exchange.Note, Translate(e), e);
        }
    }

    /// <summary>
    /// A branch that wrote nothing needs no decision. PREPARE gave it a number and made it durable all the same, so it
    /// is committed at once. That the name is there proves that the transaction was still open.
    /// </summary>
    private async Task<PrepareResult> DropOutAsync(
        DbConnection connection, string branch, Exchange exchange, CancellationToken cancel)
    {
        BranchNote note = exchange.Note;
        EndResult end = await EndPreparedAsync(
            connection, branch, commits: true, exchange.Session with { MayMissStandbys = false }, cancel)
            .ConfigureAwait(false);
        return end.End switch
        {
            BranchEnd.Done => PrepareResult.NoChange(note) with { Senders = exchange.Senders },
            BranchEnd.Absent => PrepareResult.Refused(OverBefore, end.Exception),
            _ => PrepareResult.Unknown(note, end.Refusal, end.Exception!),
        };
    }

    /// <summary>
    /// What has ended the transaction before its COMMIT; null: it stands. The database says nothing of one that is
    /// over.
    /// </summary>
    internal static Refusal? EndBefore(DbTransaction transaction)
    {
        try
        {
            _ = transaction.IsolationLevel;
            return null;
        }
        catch (ObjectDisposedException e)
        {
            return new Refusal(RefusalCode.AssociationLost,
                $"The connection was lost before COMMIT, so nothing was committed. {e.InnerException?.Message}");
        }
        catch (InvalidOperationException)
        {
            return OverBefore;
        }
    }

    internal static Refusal OverBefore => new(RefusalCode.WrongState,
        "The branch's transaction ended before it was prepared or committed: the application executed COMMIT or "
        + "ROLLBACK. Such a commit cannot be undone, so check the data before you retry. Let Ccr commit and roll "
        + "back.");

    /// <summary>After an answer that the transaction failed: it may still stand open, and is ended.</summary>
    private static async Task<bool> IsClearedAsync(DbConnection connection)
    {
        // If this fails, the transaction still cannot commit, and ends with its connection.
        await Sql.TryExecuteAsync(connection, "ROLLBACK").ConfigureAwait(false);
        return true;
    }

    private static string WordsOf(IsolationLevel isolation) => isolation switch
    {
        IsolationLevel.Unspecified => "",
        IsolationLevel.ReadUncommitted or IsolationLevel.ReadCommitted => " ISOLATION LEVEL READ COMMITTED",
        IsolationLevel.RepeatableRead or IsolationLevel.Snapshot => " ISOLATION LEVEL REPEATABLE READ",
        IsolationLevel.Serializable => " ISOLATION LEVEL SERIALIZABLE",
        _ => throw new ArgumentOutOfRangeException(
            nameof(isolation), isolation, "PostgreSQL has no such isolation level."),
    };
}
