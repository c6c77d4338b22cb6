using System.Data.Common;
using System.Transactions;

namespace Ccr.TestApp.CommitWays;

/// <summary>What all ways do in a database.</summary>
internal static class Work
{
    public static TransactionScope NewScope() => new(
        TransactionScopeOption.Required, new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
        TransactionScopeAsyncFlowOption.Enabled);

    /// <summary>Sends an advisory lock and the update together, so that no round trip prolongs the lock.</summary>
    public static async Task LockAndUpdateAsync(DbConnection connection, int row)
    {
        await using DbCommand both = connection.CreateCommand();
        both.CommandText = "SELECT pg_advisory_xact_lock(@id); UPDATE account SET v = v + 1 WHERE id = @id";
        both.Parameters.Add(new Npgsql.NpgsqlParameter<int>("id", row));
        _ = await both.ExecuteNonQueryAsync() == 1 ? 0 : throw new InvalidOperationException($"No row {row}.");
    }

    public static async Task UpdateAsync(DbConnection connection, int row)
    {
        await using DbCommand update = UpdateOf(connection, row);
        _ = await update.ExecuteNonQueryAsync() == 1 ? 0 : throw new InvalidOperationException($"No row {row}.");
    }

    public static void Update(DbConnection connection, int row)
    {
        using DbCommand update = UpdateOf(connection, row);
        _ = update.ExecuteNonQuery() == 1 ? 0 : throw new InvalidOperationException($"No row {row}.");
    }

    private static DbCommand UpdateOf(DbConnection connection, int row)
    {
        DbCommand update = connection.CreateCommand();
        DbParameter id = update.CreateParameter();
        id.Value = row;
        update.Parameters.Add(id);
        update.CommandText = id is Npgsql.NpgsqlParameter
            ? "UPDATE account SET v = v + 1 WHERE id = $1"
            : "UPDATE account SET v = v + 1 WHERE id = ?";
        return update;
    }
}
