using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr.Resources.Xa;

/// <summary>The checks of the branches in one database of MySQL or MariaDB.</summary>
internal sealed class MySqlGuard(MySqlDialect dialect, XaDatabase database) : IBranchGuard
{
    private readonly TableEngines _tables = new(database.Time);
    private readonly ReplicaWait _replica = new(database);

    public async ValueTask<Refusal?> CheckAsync(DbConnection connection, SqlScript sql, CancellationToken cancel)
    {
        foreach (WrittenTable table in WrittenTables.Of(sql))
        {
            if (MySqlMessages.IsOfMessages(table)
                && WhyLossy(connection, "the data of a message that was sent or acknowledged") is { } lossy)
            {
                return lossy.Refusal;
            }

            if (await _tables.FindWithoutTransactionsAsync(connection, table, cancel).ConfigureAwait(false)
                is { } engine)
            {
                return new Refusal(RefusalCode.WrongState,
                    $"The table {table.Name} has the engine {engine}, whose writes no rollback undoes. The statement "
                    + $"was not executed, and the transaction can only be rolled back. Run ALTER TABLE {table.Name} "
                    + "ENGINE = InnoDB. To write outside the transaction, use TransactionScopeOption.Suppress.");
            }
        }

        return null;
    }

    public Refusal? WhyNoConsequences(DbConnection connection) =>
        WhyLossy(connection, "the data of a transaction whose AfterCommit callback has run")?.Refusal;

    public async Task<string?> WhyRefusingAsync(DbConnection connection, CancellationToken cancel)
    {
        string query = $"SELECT {ServerSettings.Column(isMariaDb: false)} LIMIT 1";
        ServerSettings.KeepFor(connection, await Sql.ScalarAsync(connection, query, cancel).ConfigureAwait(false));
        return WhyLossy(connection, "a commit")?.Refusal.Text;
    }

    public async ValueTask<PrepareResult> PrepareAsync(DbConnection connection, string branch, CancellationToken cancel)
    {
        if (WhyLossy(connection, "the prepared branch, and split the transaction") is { } lossy)
        {
            return ResultOf(
                lossy, connection,
                await dialect.RollbackAsync(connection, branch, CancellationToken.None).ConfigureAwait(false));
        }

        PrepareResult result =
            await dialect.PrepareAsync(connection, branch, BranchMode.ReadWrite, cancel).ConfigureAwait(false);
        if (result.Vote != BranchVote.Ready
            || ServerSettings.Of(connection) is not { PreparesWithoutReplica: true } server)
        {
            return result;
        }

        try
        {
            await _replica.WaitAsync(server.Id, cancel).ConfigureAwait(false);
            return result;
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            return PrepareResult.Unknown(result.Note, dialect.Translate(e), e); // a rollback would wait as long
        }
        catch (Exception e)
        {
            return ResultOf(
                e, connection,
                await dialect.EndPreparedAsync(connection, branch, commits: false, default, cancel)
                    .ConfigureAwait(false));
        }
    }

    private ExplainedException? WhyLossy(DbConnection connection, string lost) =>
        ServerSettings.Of(connection)?.LossySetting is { } setting && !database.Risks.IsDisposable(database.Name)
            ? new(RefusalCode.NotPermitted,
                $"{setting} is not 1, so a crash could lose {lost}. Set it to 1. If this database's data may be lost, "
                + $"{RiskList.HowToAcceptDatabase(database.Name)}.")
            : null;

    private PrepareResult ResultOf(Exception error, DbConnection connection, EndResult rollback) =>
        rollback.End == BranchEnd.Done
            ? PrepareResult.Refused(dialect.Translate(error), error)
            : PrepareResult.Unknown(new(DriverTraits.BackendOf(connection), 0), dialect.Translate(error), error);
}
