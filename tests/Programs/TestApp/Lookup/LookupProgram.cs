using System.Data.Common;
using System.Transactions;
using MySqlConnector;
using Npgsql;

namespace Ccr.TestApp.Lookup;

/// <summary>
/// Work that depends on members which Ccr finds by name. The tests run it with changed libraries, and trim this file
/// alone. The arguments are the connection strings of orders and stock, and then the steps. Step N inserts the row N.
/// </summary>
internal sealed class LookupProgram(CcrRuntime ccr, string orders, string stock, int row)
{
    public static async Task RunAsync(string[] args)
    {
        (string orders, string stock) = (args[0], args[1]);
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup =>
        {
            setup.UseLog("log");
            Add(setup, "orders", orders, args.Contains("source"));
            Add(setup, "stock", stock, args.Contains("source"));
        });
        foreach ((int index, string step) in args[2..].Index())
        {
            try
            {
                await new LookupProgram(ccr, orders, stock, row: index + 1).RunStepAsync(step);
                Console.WriteLine($"{step}: done");
            }
            catch (Exception e)
            {
                Console.WriteLine($"{step}: {e.GetType().Name}: {e.Message}");
            }
        }
    }

    /// <summary>With the step "source", the application builds the data sources.</summary>
    private static CcrBuilder Add(CcrBuilder setup, string name, string text, bool buildsSource) =>
        (text.Split('=')[0], buildsSource) switch
        {
            ("Data Source", _) => setup.AddSqlite(name, text),
            ("Server", true) => setup.AddMariaDb(name, new MySqlDataSourceBuilder(text).Build()),
            ("Server", false) => setup.AddMariaDb(name, text),
            (_, true) => setup.AddPostgreSql(name, NpgsqlDataSource.Create(text)),
            (_, false) => setup.AddPostgreSql(name, text),
        };

    private Task RunStepAsync(string step) => step switch
    {
        "assisted" => AssistedAsync(timesOut: false),
        "assisted-timeout" => AssistedAsync(timesOut: true),
        "table" => ccr.RunAsync(async cancel => await CommandOf(
            await ccr.OpenAsync("orders", cancel), "CREATE TABLE t (id int)").ExecuteNonQueryAsync(cancel)),
        "old-reader" => UseOldReaderAsync(),
        "begin-again" => SellAsync("ROLLBACK; BEGIN"),
        _ => SellAsync("SELECT 1"),
    };

    private Task SellAsync(string then) => ccr.RunAsync(async cancel =>
    {
        await InsertAsync(await ccr.OpenAsync("orders", cancel));
        await InsertAsync(await ccr.OpenAsync("stock", cancel));
        await CommandOf(await ccr.OpenAsync("orders", cancel), then).ExecuteNonQueryAsync(cancel);
    });

    private async Task AssistedAsync(bool timesOut)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        await ccr.AssistAsync(["orders", "stock"]);
        await using NpgsqlConnection first = new(orders), second = new(stock);
        await first.OpenAsync();
        await InsertAsync(first);
        await second.OpenAsync();
        if (timesOut)
        {
            Transaction.Current!.Rollback(new TimeoutException()); // as the runtime's timer does
        }

        await InsertAsync(second);
        scope.Complete();
    }

    private async Task UseOldReaderAsync()
    {
        DbDataReader old = await ccr.RunAsync(ReadAsync);
        await ccr.RunAsync(async cancel =>
        {
            await using DbDataReader current = await ReadAsync(cancel);
            Console.WriteLine(old.IsClosed ? "The old reader is closed." : "The old reader has new rows.");
        });

        async Task<DbDataReader> ReadAsync(CancellationToken cancel) =>
            await CommandOf(await ccr.OpenAsync("orders", cancel), "SELECT 1").ExecuteReaderAsync(cancel);
    }

    private Task InsertAsync(DbConnection connection) =>
        CommandOf(connection, $"INSERT INTO t VALUES ({row})").ExecuteNonQueryAsync();

    private static DbCommand CommandOf(DbConnection connection, string sql)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return command;
    }
}
