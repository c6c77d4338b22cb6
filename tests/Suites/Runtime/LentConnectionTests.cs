using System.Data;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>What a library may do to the connection that OpenNpgsql lends it.</summary>
[Trait("Category", "Integration")]
public sealed class LentConnectionTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task It_cannot_end_the_branch_and_does_not_outlive_it(bool completes)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        NpgsqlConnection kept;
        NpgsqlCommand late;
        using (TransactionScope scope = Scope())
        {
            XaConnection managed = await ccr.OpenAsync("orders");
            managed.Inner.CreateCommand().Dispose(); // the driver keeps it for the next who asks
            kept = ccr.OpenNpgsql("orders");
            late = kept.CreateCommand();
            Assert.Same(kept, late.Connection);
            await MistreatAsync(ccr.OpenNpgsql("orders"));
            await InsertAsync(managed, 2);
            if (completes)
            {
                scope.Complete();
            }
        }

        await Until.TrueAsync(() => Task.FromResult(kept.State == ConnectionState.Closed), "the branch has ended");
        late.CommandText = "INSERT INTO t VALUES (3)";
        await Assert.ThrowsAsync<InvalidOperationException>(late.ExecuteNonQueryAsync);
        Assert.Throws<ObjectDisposedException>(kept.Open);
        await AssertEndedAsync(1, completes, orders);
        await AssertEndedAsync(2, completes, orders);
        await AssertEndedAsync(3, isThere: false, orders);
    }

    [Fact]
    public async Task A_failed_statement_or_a_lost_session_rolls_everything_back()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        foreach (string failing in (string[])["SELECT 1/0", "SELECT pg_terminate_backend(pg_backend_pid())"])
        {
            await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
            {
                using TransactionScope scope = Scope();
                await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
                await InsertAsync(lent, 1);
                await InsertAsync(await ccr.OpenAsync("stock"), 1);
                await Assert.ThrowsAnyAsync<NpgsqlException>(() => ExecuteAsync(lent, failing));
                scope.Complete();
            });

            await Until.TrueAsync(async () => !await stock.HasPreparedAsync(), "stock is rolled back");
            await AssertEndedAsync(1, isThere: false, orders, stock);
        }
    }

    [Fact]
    public async Task Where_it_cannot_join_it_says_what_to_do()
    {
        await using CcrRuntime ccr =
            await StartAsync([await DatabaseAsync("orders"), await DatabaseAsync("stock", isMariaDb: true)]);
        await using AtomicAction action = await ccr.BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);

        Assert.Contains("not a PostgreSQL", Assert.Throws<ArgumentException>(() => ccr.OpenNpgsql("stock")).Message);
        Assert.Contains(
            "TransactionScope", Assert.Throws<InvalidOperationException>(() => ccr.OpenNpgsql("orders")).Message);
    }

    private static async Task MistreatAsync(NpgsqlConnection lent)
    {
        lent.EnlistTransaction(Transaction.Current);
        await InsertAsync(lent, 1);
        using CommittableTransaction other = new();
        Assert.Throws<InvalidOperationException>(() => lent.EnlistTransaction(other));
        Assert.Throws<InvalidOperationException>(() => lent.EnlistTransaction(null));
        Assert.Throws<InvalidOperationException>(() => lent.BeginTransaction());
        await using NpgsqlCommand question = new("SELECT 1", lent);
        await (await question.ExecuteReaderAsync(CommandBehavior.CloseConnection)).DisposeAsync();
        await lent.CloseAsync();
        await lent.DisposeAsync();
    }
}
