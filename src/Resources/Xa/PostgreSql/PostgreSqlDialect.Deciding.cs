using System.Data;
using System.Data.Common;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    private const string KeyIsTaken = "23505";
    private const string NoTransaction = "25P01";

    /// <inheritdoc/>
    public override async Task<OnePhaseResult> DecideAsync(
        DbConnection connection, Guid action, DriverUse use = default, CancellationToken cancel = default)
    {
        BranchNote note = new(DriverTraits.BackendOf(connection), 0);
        try
        {
            if (use.KeepsStatements && connection.CanCreateBatch)
            {
                await DecideAsKeptAsync(connection, action, cancel).ConfigureAwait(false);
            }
            else
            {
                await Sql.ExecuteAsync(connection, DecisionTable.Decide(action), cancel).ConfigureAwait(false);
            }

            return new OnePhaseResult(OnePhaseOutcome.Committed, note, Refusal.None, null);
        }
        catch (Exception e)
        {
            bool over = IsAnswer(e, connection) && await IsClearedAsync(connection).ConfigureAwait(false);
            Refusal why = (e as DbException)?.SqlState switch
            {
                KeyIsTaken => DecisionTable.Fenced,
                NoTransaction => OverBefore,
                _ => Translate(e),
            };
            return new OnePhaseResult(over ? OnePhaseOutcome.RolledBack : OnePhaseOutcome.Unknown, note, why, e);
        }
    }

    /// <summary>The same by statements that the connection has prepared.</summary>
    private static async Task DecideAsKeptAsync(DbConnection connection, Guid action, CancellationToken cancel)
    {
        DbBatch batch = connection.CreateBatch();
        await using (batch.ConfigureAwait(false))
        {
            foreach (string text in DecisionTable.DecideByParameter)
            {
                DbBatchCommand command = batch.CreateBatchCommand();
                command.CommandText = text;
                batch.BatchCommands.Add(command);
            }

            DbParameter key = batch.BatchCommands[0].CreateParameter();
            (key.DbType, key.Value) = (DbType.Guid, action);
            batch.BatchCommands[0].Parameters.Add(key);
            await batch.PrepareAsync(cancel).ConfigureAwait(false);
            await batch.ExecuteNonQueryAsync(cancel).ConfigureAwait(false);
        }
    }
}
