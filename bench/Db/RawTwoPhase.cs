using System.Data.Common;
using System.Globalization;

namespace Ccr.Bench.Db;

/// <summary>
/// The same work by hand, without any coordinator: PREPARE on both side by side, COMMIT PREPARED on both side by side.
/// What it costs to ask two databases; what a crash would leave, nobody could clear up.
/// </summary>
internal sealed class RawTwoPhase(IReadOnlyList<DbDataSource> sources)
{
    /// <summary>The transaction's number, and the life of the server in which that counts.</summary>
    internal const string Question = "SELECT pg_current_xact_id_if_assigned(), pg_postmaster_start_time(); ";

    private long _names;

    /// <summary>
    /// True: in front of each PREPARE stands the question without which its success proves nothing (npgsql#6641).
    /// </summary>
    internal bool Asks { get; init; }

    /// <summary>Where a decision is forced between the phases.</summary>
    internal LeastDecisions? Decisions { get; init; }

    internal async Task RunAsync(int row)
    {
        string number = Interlocked.Increment(ref _names).ToString("x", CultureInfo.InvariantCulture);
        string name = $"raw{Environment.ProcessId}.{number}";
        await using DbConnection orders = await sources[0].OpenConnectionAsync();
        await using DbConnection stock = await sources[1].OpenConnectionAsync();
        await using DbTransaction first = await orders.BeginTransactionAsync();
        await using DbTransaction second = await stock.BeginTransactionAsync();
        await ExecuteAsync(orders, DbAddresses.UpdateOf(row));
        await ExecuteAsync(stock, DbAddresses.UpdateOf(row));
        string question = Asks ? Question : "";
        await BothAsync(orders, stock, $"{question}PREPARE TRANSACTION '{name}'");
        if (Decisions is not null)
        {
            await Decisions.ForceAsync();
        }

        await BothAsync(orders, stock, $"COMMIT PREPARED '{name}'");
    }

    internal static async Task BothAsync(DbConnection orders, DbConnection stock, string text)
    {
        Task first = ExecuteAsync(orders, text);
        Task second = ExecuteAsync(stock, text);
        await first;
        await second;
    }

    private static async Task ExecuteAsync(DbConnection connection, string text)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        await command.ExecuteNonQueryAsync();
    }
}
