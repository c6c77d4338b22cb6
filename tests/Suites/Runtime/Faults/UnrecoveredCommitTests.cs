using System.Data.Common;
using System.Transactions;
using Ccr.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests.Faults;

/// <summary>Drivers do not commit in two phases where nothing would recover them.</summary>
[Trait("Category", "Long")]
public sealed class UnrecoveredCommitTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Insert = "INSERT INTO t VALUES (1)";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_scope_with_one_of_Ccrs_databases_may_read_on_two_connections_but_not_write(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), other = await DatabaseAsync("other");
        await using CcrRuntime ccr = await StartAsync([orders]);

        await InScopeAsync(() => OnOwnAsync("SELECT count(*) FROM t", orders, other));
        Exception error = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => InScopeAsync(() => OnOwnAsync(Insert, other, orders)));

        Assert.Contains("call Assist", error.InnerException!.Message);
        await AssertEndedAsync(1, isThere: false, orders, other);
        await InScopeAsync(() => OnOwnAsync(Insert, orders));
        await AssertEndedAsync(1, isThere: true, orders);
    }

    [Fact]
    public async Task Other_databases_commit_in_a_scope_but_not_in_RunAsync_or_through_UseCcr()
    {
        Db orders = await DatabaseAsync("orders");
        Db north = await DatabaseAsync("north"), south = await DatabaseAsync("south");
        await using CcrRuntime ccr = await StartAsync([orders]);

        Exception error = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => ccr.RunAsync(_ => ThroughContextsAsync(ccr, north, south)));
        await Assert.ThrowsAsync<TransactionAbortedException>(
            () => InScopeAsync(() => ThroughContextsAsync(ccr, north, south)));

        Assert.Contains("commits-without-recovery", error.Message);
        await AssertEndedAsync(1, isThere: false, north, south);
        await InScopeAsync(() => OnOwnAsync(Insert, north, south));
        await AssertEndedAsync(1, isThere: true, north, south);
    }

    [Fact]
    public async Task A_test_declares_that_its_contexts_commit_without_recovery()
    {
        Db orders = await DatabaseAsync("orders");
        Db north = await DatabaseAsync("north"), south = await DatabaseAsync("south");
        await using CcrRuntime ccr = await StartAsync([orders]);
        ccr.Database("orders").AcceptedRisks = "commits-without-recovery";

        await ccr.RunAsync(_ => ThroughContextsAsync(ccr, north, south));
        await InScopeAsync(() => ThroughContextsAsync(ccr, north, south));

        Assert.Equal("2", await south.AskAsync("SELECT count(*) FROM t"));
    }

    private static async Task InScopeAsync(Func<Task> work)
    {
        using TransactionScope scope = Scope();
        await work();
        scope.Complete();
    }

    private static async Task OnOwnAsync(string sql, params Db[] databases)
    {
        foreach (Db one in databases)
        {
            await using DbConnection own =
                one.IsMariaDb ? new MySqlConnection(one.Text) : new NpgsqlConnection(one.Text);
            await own.OpenAsync();
            await ExecuteAsync(own, sql);
        }
    }

    private static async Task ThroughContextsAsync(CcrRuntime ccr, params Db[] databases)
    {
        foreach (Db one in databases)
        {
            await using DbContext context =
                new(new DbContextOptionsBuilder().UseNpgsql().UseCcr(ccr.Database("orders")).Options);
            context.Database.SetConnectionString(one.Text);
            await context.Database.ExecuteSqlRawAsync(Insert);
        }
    }
}
