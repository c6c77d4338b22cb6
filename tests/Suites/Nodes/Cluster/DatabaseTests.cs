using System.Data.Common;
using System.Transactions;
using Ccr.Databases.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Clustering.Tests;

/// <summary>The database branches of a lost node, and of a lost replica.</summary>
[Needs("postgres")]
[Trait("Category", "Long")]
public sealed class DatabaseTests(ITestOutputHelper output) : NodeTest(output)
{
    private static readonly string[] Names = ["orders", "stock"];

    [Fact]
    public async Task A_deputy_finishes_the_databases_that_it_has_and_never_takes_a_namesake_for_one()
    {
        await using PostgreSqlCluster server = await StartServersAsync();
        ServiceProcess tokyo = Start("tokyo", AfterDecision);
        Start(
            "osaka", null, "--Ccr:Databases:orders:Connection", server.ConnectionString("orders"),
            "--Ccr:Databases:stock:Connection", server.ConnectionString());
        await AtAsync("tokyo", @"tokyo\.files", "status");
        await using CcrRuntime shop = await StartAsync(server, ccr => ccr.UseNode(Layout("tokyo").Root));
        Task commit = Task.Run(() => InsertAsync(shop, 1));
        await tokyo.Exited.WaitAsync(Wait.Limit);

        await RowsAsync(server, "orders", "1");
        await AtAsync("osaka", "no connection string for its database stock", "check");
        Assert.Equal("stock", await server.ScalarAsync("SELECT string_agg(database, ',') FROM pg_prepared_xacts"));
        Assert.DoesNotContain("Username", Etcd.Ctl("get", "--prefix", "/"), StringComparison.OrdinalIgnoreCase);

        await AtAsync("osaka", "lent", "databases", "add", "lent", "--connection", server.ConnectionString("stock"));
        await RowsAsync(server, "stock", "1");
        Start("tokyo");
        Assert.IsNotType<TransactionAbortedException>(await Record.ExceptionAsync(() => commit));
    }

    [Fact]
    public async Task The_restored_log_of_a_stopped_node_can_be_read_and_is_recovered_on_confirmation()
    {
        await using PostgreSqlCluster server = await StartServersAsync();
        ServiceProcess tokyo = Start("tokyo", AfterDecision);
        await AtAsync("tokyo", @"tokyo\.files", "status");
        await using CcrRuntime shop = await StartAsync(server, ccr => ccr.UseNode(Layout("tokyo").Root));
        Task commit = Task.Run(() => InsertAsync(shop, 1));
        await tokyo.Exited.WaitAsync(Wait.Limit);
        string snapshot = Path.Combine(Etcd.Folder, "snapshot"), url = $"{Etcd.Urls}/shop";
        Etcd.Save(snapshot);
        Etcd.Restore(snapshot, "--initial-cluster-token=second");
        await Etcd.StartAsync();

        await AtAsync("tokyo", @"log-commit +tokyo:", "log", "dump");
        await AtAsync("tokyo", @"tokyo\t\d+\tyes\t.*old copy", "log", "verify");
        await AtAsync("tokyo", @"(?s)(\b(orders|stock)\t[^\n]*\tcommit.*){2}", "orphans", "--store", "cluster");
        await CtlUntilAsync(@"tokyo:.*\tcommitted", "list", "--store", url);
        await CtlUntilAsync("(?s)commit record.*ConnectionStrings__stock.*Nothing was done", "recover", "--store", url);
        await AtAsync("tokyo", "(?s)commit tokyo:.*Nothing was done", "cluster", "accept", "tokyo");
        await ShownAsync("tokyo.*old-copy");

        await AtAsync(
            "tokyo", @"(?s)orders, stock\tcommit.*tokyo is accepted",
            "recover", "--store", "cluster", "--yes", "--i-know");
        Start("tokyo");
        await Task.WhenAll(Names.Select(name => RowsAsync(server, name, "1")));
        Assert.IsNotType<TransactionAbortedException>(await Record.ExceptionAsync(() => commit));
    }

    [Fact]
    public async Task A_replica_that_is_cut_off_is_taken_over_learns_its_outcome_and_continues()
    {
        await using PostgreSqlCluster server = await StartServersAsync();
        string proxied = Proxy.Forward(Etcd);
        await using CcrRuntime first = await StartAsync(server, ccr => ccr.UseCluster($"{proxied}/shop"));
        await using CcrRuntime second = await StartAsync(server, ccr => ccr.UseCluster($"{Etcd.Urls}/shop"));
        await ShownAsync(@"(?s)-r1\t.*running.*-r2\t.*running");
        await InsertAsync(first, 1);

        Task commit = Task.Run(() => InsertAsync(first, 2, () => Proxy.BlocksRequests = true));
        await ShownAsync("the lease of .* has expired");
        await InsertAsync(second, 2); // it needs the locks of the prepared branches
        Proxy.Heal();

        Assert.True(await Record.ExceptionAsync(() => commit) is TransactionException);
        await Until.TrueAsync(async () => await Record.ExceptionAsync(() => InsertAsync(first, 3)) is null, "a slot");
        await Task.WhenAll(Names.Select(name => RowsAsync(server, name, "3")));
    }

    /// <summary>MariaDB lets nobody else finish a prepared branch while its session lives.</summary>
    [Fact]
    [Needs("mariadbd")]
    public async Task The_branches_in_MariaDB_of_a_replica_that_is_cut_off_are_rolled_back()
    {
        await NewEtcd().StartAsync();
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        await server.ExecuteAsync(string.Concat(
            Names.Select(name => $"CREATE DATABASE {name}; CREATE TABLE {name}.t (id int PRIMARY KEY);")));
        await using CcrRuntime first = await ReplicaAsync(Proxy.Forward(Etcd)), second = await ReplicaAsync(Etcd.Urls);
        await ShownAsync(@"(?s)-r1\t.*running.*-r2\t.*running");
        await InsertAsync(first, 1);

        Task commit = Task.Run(() => InsertAsync(first, 2, () => Proxy.BlocksRequests = true));
        await ShownAsync("the lease of .* has expired");
        await InsertAsync(second, 2); // it needs the locks of the prepared branches
        Proxy.Heal();

        await Assert.ThrowsAnyAsync<TransactionException>(() => commit);
        Assert.Equal("2", await server.ScalarAsync("SELECT count(*) FROM orders.t JOIN stock.t USING (id)"));

        Task<CcrRuntime> ReplicaAsync(string etcd) => CcrRuntime.StartAsync(ccr => Names
            .Aggregate(ccr, (builder, name) => builder.AddMariaDb(name, server.ConnectionString(name)))
            .UseName("etcd-maria").DecideInLog().UseLoggerFactory(NullLoggerFactory.Instance)
            .UseCluster($"{etcd}/shop"));
    }

    private async Task<PostgreSqlCluster> StartServersAsync()
    {
        await NewEtcd().StartAsync();
        PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        foreach (string name in Names)
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}");
            await server.ExecuteAsync("CREATE TABLE t (id int PRIMARY KEY)", name);
        }

        return server;
    }

    private static Task<CcrRuntime> StartAsync(PostgreSqlCluster server, Action<CcrBuilder> more) =>
        CcrRuntime.StartAsync(ccr => more(Names
            .Aggregate(ccr, (builder, name) => builder.AddPostgreSql(name, server.ConnectionString(name)))
            .UseName("etcd-test").DecideInLog().UseLoggerFactory(NullLoggerFactory.Instance)));

    private static async Task InsertAsync(CcrRuntime shop, int id, Action? beforeCommit = null)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        foreach (string name in Names)
        {
            await using DbConnection connection = await shop.OpenAsync(name);
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = $"INSERT INTO t VALUES ({id})";
            await command.ExecuteNonQueryAsync();
        }

        beforeCommit?.Invoke();
        scope.Complete();
    }

    private static Task RowsAsync(PostgreSqlCluster server, string database, string count) => Until.TrueAsync(
        async () =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100)); // each query opens a connection
            return await server.ScalarAsync("SELECT count(*) FROM t", database) == count;
        },
        $"{database} has {count} rows",
        90_000);
}
