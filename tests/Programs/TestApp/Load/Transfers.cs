using System.Data.Common;
using System.Transactions;
using Npgsql;

namespace Ccr.TestApp.Load;

/// <summary>Updates one row in each of two databases, in each style in which a transaction can be written.</summary>
internal sealed class Transfers(IServiceProvider services, IConfiguration settings)
{
    public const int Rows = 10_000;

    private static readonly string[] Databases = ["orders", "stock"];

    private readonly Lazy<NpgsqlDataSource[]> _sources =
        new(() => [.. Databases.Select(name => NpgsqlDataSource.Create(settings.GetConnectionString(name)!))]);

    private CcrRuntime Ccr => field ??= services.GetRequiredService<CcrRuntime>();

    public Task RunAsync(string style, int row) => style switch
    {
        "run" => AwaitedAsync(row),
        "fail" => Ccr.RunAsync(
            async cancel => await ExecuteAsync(await Ccr.OpenAsync("orders", cancel), $"SELECT 'x{row}'::int")),
        "scope" => InScopeAsync(() => ManagedAsync(row, default)),
        "rollback" => InScopeAsync(() => ManagedAsync(row, default), completes: false),
        "single" => InScopeAsync(async () => await UpdateAsync(await Ccr.OpenAsync("orders"), row)),
        "sync" => InScopeAsync(() => Synchronous(row, isAssisted: false)),
        "sync-assisted" => InScopeAsync(() => Synchronous(row, isAssisted: true)),
        "assisted" => InScopeAsync(() => OwnConnectionsAsync(row, isAssisted: true)),
        "npgsql" => InScopeAsync(() => OwnConnectionsAsync(row, isAssisted: false)),
        "sql" => TwoPhaseSqlAsync(row),
        _ => throw new ArgumentException($"There is no style '{style}'.", nameof(style)),
    };

    public Task LockAsync(string first, string second, Func<Task> between) => InScopeAsync(async () =>
    {
        await UpdateAsync(await Ccr.OpenAsync(first), 1);
        await between();
        await UpdateAsync(await Ccr.OpenAsync(second), 1);
    });

    /// <summary>All styles use READ COMMITTED, so that they do the same work and need no retries.</summary>
    private static async Task InScopeAsync(Func<Task> work, bool completes = true)
    {
        using TransactionScope scope = new(
            TransactionScopeOption.Required,
            new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted, Timeout = TimeSpan.FromMinutes(1) },
            TransactionScopeAsyncFlowOption.Enabled);
        await work();
        if (completes)
        {
            scope.Complete();
        }
    }

    private static string UpdateOf(int row) => $"UPDATE accounts SET balance = balance + 1 WHERE id = {row}";

    private static Task UpdateAsync(DbConnection connection, int row) => ExecuteAsync(connection, UpdateOf(row));

    private static async Task ExecuteAsync(DbConnection connection, string text)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        await command.ExecuteNonQueryAsync();
    }

    private Task AwaitedAsync(int row) => Ccr.RunAsync(cancel => ManagedAsync(row, cancel));

    private async Task ManagedAsync(int row, CancellationToken cancel)
    {
        foreach (string database in Databases)
        {
            await UpdateAsync(await Ccr.OpenAsync(database, cancel), row);
        }
    }

    private Task Synchronous(int row, bool isAssisted)
    {
        if (isAssisted)
        {
            Ccr.Assist(Databases);
        }

        for (int i = 0; i < Databases.Length; i++)
        {
            using DbConnection connection = isAssisted ? _sources.Value[i].OpenConnection() : Ccr.Open(Databases[i]);
            using DbCommand command = connection.CreateCommand();
            command.CommandText = UpdateOf(row);
            command.ExecuteNonQuery();
        }

        return Task.CompletedTask;
    }

    private async Task OwnConnectionsAsync(int row, bool isAssisted)
    {
        if (isAssisted)
        {
            await Ccr.AssistAsync(Databases);
        }

        foreach (NpgsqlDataSource source in _sources.Value)
        {
            await using DbConnection connection = await source.OpenConnectionAsync();
            await UpdateAsync(connection, row);
        }
    }

    /// <summary>Prepares and commits both databases in parallel. It records no decision.</summary>
    private async Task TwoPhaseSqlAsync(int row)
    {
        await using DbConnection orders = await _sources.Value[0].OpenConnectionAsync();
        await using DbTransaction first = await orders.BeginTransactionAsync();
        await UpdateAsync(orders, row);
        await using DbConnection stock = await _sources.Value[1].OpenConnectionAsync();
        await using DbTransaction second = await stock.BeginTransactionAsync();
        await UpdateAsync(stock, row);
        foreach (string phase in (string[])[$"PREPARE TRANSACTION 'row{row}'", $"COMMIT PREPARED 'row{row}'"])
        {
            await Task.WhenAll(ExecuteAsync(orders, phase), ExecuteAsync(stock, phase));
        }
    }
}
