using System.Data.Common;
using System.Globalization;
using System.Transactions;
using Ccr.Client;
using Npgsql;

namespace Ccr.TestApp.Hosting;

/// <summary>
/// The worker as a replica that goes on after errors. It answers each line with who decided, "transient", "in doubt" or
/// "failed". In the mode "holds" it waits for another line, runs one more statement, and then completes the scope. In
/// the mode "load" it writes rows from the given one on, and answers each with "ROW ANSWER". In the mode "steps" it
/// waits for a line between two databases. In the mode "burst" several assisted scopes end at the same time.
/// </summary>
internal sealed class Replica(CcrRuntime ccr, IConfiguration settings, string mode, Func<object?> decider)
{
    private const int BurstScopes = 6;

    private readonly TaskCompletionSource _burst = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _written;

    public async Task RunAsync()
    {
        Environment.SetEnvironmentVariable("CCR_FAILPOINT", null); // only the first manager stops there
        while (Console.ReadLine()?.Split(' ') is [string first, .. string[] databases])
        {
            int row = int.Parse(first, CultureInfo.InvariantCulture);
            if (mode == "load")
            {
                await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
                {
                    using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(5));
                    while (await pace.WaitForNextTickAsync())
                    {
                        int next = Interlocked.Increment(ref row);
                        Console.WriteLine($"{next} {await TryAsync(next, databases)}");
                    }
                })));
            }

            IEnumerable<int> rows = Enumerable.Range(row, mode == "burst" ? BurstScopes : 1);
            Console.WriteLine(string.Join(' ', await Task.WhenAll(rows.Select(one => TryAsync(one, databases)))));
        }
    }

    private static bool IsTransient(Exception? e) => e is not null
        && (e is CcrException { IsTransient: true } or DbException { IsTransient: true } or TransactionAbortedException
            || IsTransient(e.InnerException));

    private static async Task InsertAsync(DbConnection connection, int row)
    {
        await using DbCommand insert = connection.CreateCommand();
        insert.CommandText = $"INSERT INTO t VALUES ({row})";
        await insert.ExecuteNonQueryAsync();
    }

    private async Task<string> TryAsync(int row, string[] databases)
    {
        try
        {
            await WriteAsync(row, databases);
            return $"{decider() ?? "committed"}";
        }
        catch (TransactionInDoubtException)
        {
            return "in doubt";
        }
        catch (Exception e)
        {
            await (mode == "burst" ? Console.Error.WriteLineAsync($"{e}") : Task.CompletedTask);
            return IsTransient(e) ? "transient" : $"failed {e}".ReplaceLineEndings(" ");
        }
    }

    private async Task WriteAsync(int row, string[] databases)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        bool isAssisted = mode is "assisted" or "burst";
        if (isAssisted)
        {
            await ccr.AssistAsync(databases);
        }

        foreach (string database in databases)
        {
            await using NpgsqlConnection? own = isAssisted ? new(settings.GetConnectionString(database)) : null;
            await (own?.OpenAsync() ?? Task.CompletedTask);
            await InsertAsync(own ?? (DbConnection)await ccr.OpenAsync(database), row);
            if (mode == "steps" && database != databases[^1])
            {
                Console.WriteLine("holding");
                _ = Console.ReadLine();
            }
        }

        if (mode == "holds")
        {
            await using DbCommand more = (await ccr.OpenAsync(databases[^1])).CreateCommand();
            more.CommandText = "SELECT 1";
            Console.WriteLine("holding");
            _ = Console.ReadLine();
            await more.ExecuteScalarAsync();
        }

        if (mode == "burst")
        {
            _ = Interlocked.Increment(ref _written) == BurstScopes && _burst.TrySetResult();
            await _burst.Task;
        }

        scope.Complete();
    }
}
