using System.Transactions;
using Npgsql;

namespace Ccr.TestApp.CommitWays;

/// <summary>The baselines, on plain Npgsql.</summary>
internal sealed class ByHand(string orders, string stock) : IAsyncDisposable
{
    private readonly NpgsqlDataSource _orders = NpgsqlDataSource.Create(orders);
    private readonly NpgsqlDataSource _stock = NpgsqlDataSource.Create(stock);

    public Func<int, Task> Named(string way) => way switch
    {
        "one" => row => OneAsync(_orders, row),
        "separate" => row => BothAsync(row, isAtomic: false),
        "protocol" => row => BothAsync(row, isAtomic: true),
        "scope" => ScopeAsync,
        "blocking-scope" => BlockingScope,
        _ => throw new ArgumentException($"There is no way {way}.", nameof(way)),
    };

    /// <summary>An ordinary transaction, which may do something else before its commit.</summary>
    public static async Task OneAsync(NpgsqlDataSource database, int row, Func<int, Task>? more = null)
    {
        await using NpgsqlConnection connection = await database.OpenConnectionAsync();
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
        await Work.UpdateAsync(connection, row);
        await (more?.Invoke(row) ?? Task.CompletedTask);
        await transaction.CommitAsync();
    }

    public static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using NpgsqlCommand command = new(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Npgsql enlists both connections in the current scope.</summary>
    public async Task UpdateBothAsync(int row)
    {
        foreach (NpgsqlDataSource database in (NpgsqlDataSource[])[_orders, _stock])
        {
            await using NpgsqlConnection connection = await database.OpenConnectionAsync();
            await Work.UpdateAsync(connection, row);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _orders.DisposeAsync();
        await _stock.DisposeAsync();
    }

    /// <summary>Two separate commits, or the three steps of Ccr's protocol with none of its checks.</summary>
    private async Task BothAsync(int row, bool isAtomic)
    {
        await using NpgsqlConnection decider = await _orders.OpenConnectionAsync();
        await using NpgsqlTransaction first = await decider.BeginTransactionAsync();
        await Work.UpdateAsync(decider, row);
        await using NpgsqlConnection other = await _stock.OpenConnectionAsync();
        await using NpgsqlTransaction second = await other.BeginTransactionAsync();
        await Work.UpdateAsync(other, row);
        if (!isAtomic)
        {
            await first.CommitAsync();
            await second.CommitAsync();
            return;
        }

        Guid key = Guid.CreateVersion7();
        await ExecuteAsync(other, $"PREPARE TRANSACTION '{key}'");
        await using NpgsqlBatch decision = new(decider)
        {
            BatchCommands =
            {
                new("INSERT INTO decided VALUES ($1)") { Parameters = { new() { Value = key } } }, new("COMMIT"),
            },
        };
        await decision.ExecuteNonQueryAsync();
        await ExecuteAsync(other, $"COMMIT PREPARED '{key}'");
    }

    /// <summary>Npgsql prepares and commits both databases, and records no decision.</summary>
    private async Task ScopeAsync(int row)
    {
        using TransactionScope scope = Work.NewScope();
        await UpdateBothAsync(row);
        scope.Complete();
    }

    private Task BlockingScope(int row)
    {
        using TransactionScope scope = Work.NewScope();
        foreach (NpgsqlDataSource database in (NpgsqlDataSource[])[_orders, _stock])
        {
            using NpgsqlConnection connection = database.OpenConnection();
            Work.Update(connection, row);
        }

        scope.Complete();
        return Task.CompletedTask;
    }
}
