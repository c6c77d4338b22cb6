using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions.Tests;

/// <summary>The libraries that programs use, on managed connections to PostgreSQL and MariaDB.</summary>
public sealed partial class LibraryTests(MixedFixture fixture) : IClassFixture<MixedFixture>
{
    private static readonly string[] Databases = ["orders", "stock"];

    private readonly int[] _rows = [fixture.NewRow(), fixture.NewRow(), fixture.NewRow()];

    /// <summary>How a program comes by its connection.</summary>
    public enum Way
    {
        OpenedByName,
        OpenedByDatabase,
        OpenedWithoutScope,
        Created,
        CreatedWithoutScope,
        CreatedWithoutTransaction,
    }

    public static IEnumerable<object[]> WaysAndEnds =>
        from way in Enum.GetValues<Way>()
        from commits in (bool[])[true, false]
        where commits || way != Way.CreatedWithoutTransaction
        select (object[])[way, commits];

    private static TransactionScope Scope() => new(
        TransactionScopeOption.Required, new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
        TransactionScopeAsyncFlowOption.Enabled);

    /// <summary>One transaction, in which the work writes this test's rows to each database.</summary>
    private async Task InBothAsync(Way way, bool commits, Func<string, DbConnection, Task> work)
    {
        if (way is Way.CreatedWithoutTransaction)
        {
            await WorkAsync();
        }
        else if (way is Way.OpenedWithoutScope or Way.CreatedWithoutScope)
        {
            await using AtomicAction action = await fixture.Client.BeginAsync();
            using IDisposable entered = CcrAmbient.Enter(action);
            await WorkAsync();
            await (commits ? action.CommitAsync() : action.RollbackAsync());
        }
        else
        {
            using TransactionScope scope = Scope();
            await WorkAsync();
            if (commits)
            {
                scope.Complete();
            }
        }

        await ExpectAsync(commits);

        async Task WorkAsync()
        {
            foreach (string database in Databases)
            {
                await using DbConnection connection = way switch
                {
                    Way.OpenedByName => await fixture.Ccr.OpenAsync(database),
                    Way.OpenedByDatabase or Way.OpenedWithoutScope => await fixture.Database(database).OpenAsync(),
                    _ => fixture.Database(database).CreateConnection(),
                };
                await work(database, connection);
            }
        }
    }

    private async Task ExpectAsync(bool committed)
    {
        await fixture.NothingPreparedAsync();
        foreach (int row in _rows)
        {
            Assert.Equal(committed ? "1 1" : "0 0", await fixture.HaveAsync(row));
        }
    }

    private sealed class Thing
    {
        public int Id { get; set; }

        public int V { get; set; }
    }
}
