using Npgsql;

namespace Ccr.Bench.Db;

/// <summary>The least that a coordinator does, step by step.</summary>
internal sealed class StepsByHand(NpgsqlDataSource[] sources, LeastDecisions decisions)
{
    private long _names;

    /// <summary>An UPDATE with the row as its parameter.</summary>
    internal static TCommand Update<TCommand>(TCommand command, int row)
        where TCommand : System.Data.Common.DbCommand
    {
        command.CommandText = "UPDATE account SET v = v + 1 WHERE id = $1";
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = row });
        return command;
    }

    /// <summary>As an application does it: connections from the pool, and new commands.</summary>
    internal async Task RunPooledAsync(StepClock clock, int row)
    {
        await using NpgsqlConnection orders = await sources[0].OpenConnectionAsync();
        await using NpgsqlConnection stock = await sources[1].OpenConnectionAsync();
        await using NpgsqlCommand first = Update(orders.CreateCommand(), row);
        await using NpgsqlCommand second = Update(stock.CreateCommand(), row);
        await RunAsync(clock, row, [first, second]);
    }

    /// <summary>With commands that the caller holds, one for each database.</summary>
    internal async Task RunAsync(StepClock clock, int row, NpgsqlCommand[] updates)
    {
        string name = $"steps.{++_names}";
        foreach (NpgsqlCommand update in updates)
        {
            await update.Connection!.BeginTransactionAsync();
            ((NpgsqlParameter<int>)update.Parameters[0]).TypedValue = row;
            await update.ExecuteNonQueryAsync();
        }

        clock.End(Step.Update);
        await BothAsync(updates, $"{RawTwoPhase.Question}PREPARE TRANSACTION '{name}'");
        clock.End(Step.Prepare);
        await decisions.ForceAsync();
        clock.End(Step.Decision);
        await BothAsync(updates, $"COMMIT PREPARED '{name}'");
    }

    private static Task BothAsync(NpgsqlCommand[] updates, string text) =>
        RawTwoPhase.BothAsync(updates[0].Connection!, updates[1].Connection!, text);
}
