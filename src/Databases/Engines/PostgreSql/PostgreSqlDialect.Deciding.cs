using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    private const string KeyIsTaken = "23505";
    private const string NameIsTaken = "42710";
    private const string NoTransaction = "25P01";

    /// <inheritdoc/>
    public override Task<OnePhaseResult> DecideAsync(
        DbConnection connection, Guid action, DriverUse use = default, CancellationToken cancel = default) =>
        DecideAsync(connection, action, use, server: null, cancel).AsTask();

    internal override IDecisionStore DecisionsOf(Func<DbConnection> make)
    {
        DecidingServer server = new();
        return new PostgreSqlDecisions(
            (connection, action, use, cancel) => DecideAsync(connection, action, use, server, cancel));
    }

    /// <summary>Only with a server may the result be <see cref="OnePhaseResult.IsDeclined"/>.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<OnePhaseResult> DecideAsync(
        DbConnection connection, Guid action, DriverUse use, DecidingServer? server, CancellationToken cancel)
    {
        BranchNote note = new(DriverTraits.BackendOf(connection), 0);
        bool isCommitted = false;
        try
        {
            DecidingServer.Commit commit = new(server, connection, use);
            bool mayMissStandbys;
            try
            {
                await commit.RunAsync(action, cancel).ConfigureAwait(false);
                isCommitted = true;
            }
            finally
            {
                mayMissStandbys = commit.Finish();
            }

            string? senders = commit.Senders;
            if (mayMissStandbys)
            {
                await PostgreSqlStandbys.AwaitAsync(connection, cancel, use.Pins).ConfigureAwait(false);
            }

            return new OnePhaseResult(OnePhaseOutcome.Committed, note, Refusal.None, null) { Senders = senders };
        }
        catch (Exception e) when (isCommitted)
        {
            return new OnePhaseResult(OnePhaseOutcome.Unknown, note, Translate(e), e);
        }
        catch (Exception e)
        {
            if (server is not null && PostgreSqlDecisions.FaultIn(e) != TableFault.None
                && await IsStillOpenAsync(connection).ConfigureAwait(false))
            {
                return new OnePhaseResult(OnePhaseOutcome.Unknown, note, Translate(e), e) { IsDeclined = true };
            }

            bool over = IsAnswer(e, connection) && await IsClearedAsync(connection).ConfigureAwait(false);
            string? state = (e as DbException)?.SqlState;
            Refusal why = state switch
            {
                // A deferred trigger can raise that error without a schema. It then has the trigger's context.
                KeyIsTaken when (e.Data["SchemaName"] ?? e.Data["Where"]) is null or "ccr" => DecisionTable.Fenced,
                NoTransaction => OverBefore,
                _ => Translate(e),
            };
            return new OnePhaseResult(over ? OnePhaseOutcome.RolledBack : OnePhaseOutcome.Unknown, note, why, e)
            {
                IsDuplicate = state == KeyIsTaken,
            };
        }
    }

    /// <summary>Any role can prepare a transaction under any name, so one of another role proves nothing.</summary>
    internal override async Task<bool> IsNameTakenAsync(DbConnection connection, string branch, DbException error)
    {
        if (error.SqlState != NameIsTaken || !error.Message.Contains(branch, StringComparison.Ordinal))
        {
            return false;
        }

        try
        {
            return await Sql.ScalarAsync(
                connection,
                "SELECT 1 FROM pg_catalog.pg_prepared_xacts "
                    + $"WHERE gid = {SqlText.Literal(branch)} AND owner <> current_user",
                CancellationToken.None).ConfigureAwait(false) is null;
        }
        catch (Exception e) when (IsOfDriver(e))
        {
            return false;
        }
    }

    /// <summary>Undoes the failed insertion. False: something else has failed, and the transaction is lost.</summary>
    private static Task<bool> IsStillOpenAsync(DbConnection connection) =>
        Sql.TryExecuteAsync(connection, $"ROLLBACK TO {DecisionTable.Savepoint}");
}
