using System.Data.Common;
using System.Transactions;

namespace Ccr.TestApp.Hosting;

/// <summary>
/// The mode "socket". It writes a row in a scope, and the next row in RunAsync. Each work ends by awaiting a socket of
/// the program's own. It prints the scope's error, and then "committed".
/// </summary>
internal static class SocketWork
{
    public static async Task RunAsync(CcrRuntime ccr, string[] rowAndDatabases)
    {
        string[] databases = rowAndDatabases[1..];
        await using DbConnection own = await ccr.Database(databases[0]).Source.OpenConnectionAsync();
        try
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await WorkAsync(rowAndDatabases[0]);
            scope.Complete();
        }
        catch (TransactionAbortedException e)
        {
            Console.WriteLine(e.InnerException?.Message);
        }

        await ccr.RunAsync(_ => WorkAsync($"{rowAndDatabases[0]} + 1"));
        Console.WriteLine("committed");

        async Task WorkAsync(string row)
        {
            foreach (string database in databases)
            {
                await using DbCommand insert = (await ccr.OpenAsync(database)).CreateCommand();
                insert.CommandText = $"INSERT INTO t VALUES ({row})";
                await insert.ExecuteNonQueryAsync();
            }

            // A response that is there before the await leaves the work on its thread.
            await using DbCommand pause = own.CreateCommand();
            pause.CommandText = "SELECT pg_sleep(0.2)";
            do
            {
                await pause.ExecuteNonQueryAsync();
            }
            while (Thread.CurrentThread.IsThreadPoolThread);
        }
    }
}
