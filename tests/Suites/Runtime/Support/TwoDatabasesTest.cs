using System.Transactions;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Tests that write one row to several databases, in managed or in assisted mode.</summary>
public abstract class TwoDatabasesTest(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    /// <summary>Inserts a row in each database, after a statement of the application.</summary>
    protected static Task SellAsync(CcrRuntime ccr, bool isAssisted, int row, Db[] databases, string before = "") =>
        Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            if (isAssisted)
            {
                await ccr.AssistAsync([.. databases.Select(one => one.Name)]);
            }

            foreach (Db one in databases)
            {
                string statements = $"{before}INSERT INTO t VALUES ({row})";
                if (isAssisted)
                {
                    // Npgsql resets a closed connection before it prepares, which would undo the earlier statements.
                    await using NpgsqlConnection own = new(one.Text + (before is "" ? "" : ";No Reset On Close=true"));
                    await own.OpenAsync();
                    await ExecuteAsync(own, statements);
                }
                else
                {
                    await ExecuteAsync(await ccr.OpenAsync(one.Name), statements);
                }
            }

            scope.Complete();
        });

    /// <summary>Waits until recovery has left nothing prepared.</summary>
    protected static async Task RecoveredAsync(params Db[] databases)
    {
        foreach (Db one in databases)
        {
            await Until.TrueAsync(async () => !await one.HasPreparedAsync(), $"{one.Name} is recovered", 60_000);
        }
    }

    /// <summary>The same database with one more setting in its connection string.</summary>
    protected static Db With(Db database, string setting) => database with { User = $"{database.User};{setting}" };

    /// <summary>Runs transactions until a database decides one.</summary>
    protected Task DecidesAsync(CcrRuntime ccr, bool isAssisted, Db[] databases) => Until.TrueAsync(
        async () =>
        {
            await SellAsync(ccr, isAssisted, 0, databases);
            return LastDecider() == "database";
        },
        "a database decides");
}
