using System.Transactions;
using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>Deadlocks of rows across services (SEM-12).</summary>
[Trait("Category", "Long")]
public sealed class LockCycleTests(World world, ITestOutputHelper output) : CycleTest(world, output)
{
    private readonly PostgreSqlCluster _server = world.Cluster;

    [Fact]
    public async Task A_cycle_over_three_services_and_two_callers_has_one_victim()
    {
        App[] services = await Task.WhenAll(DeployAsync("depot"), DeployAsync("bank"), DeployAsync("post"));
        App[] callers = await Task.WhenAll(DeployAsync("shop", services[..2]), DeployAsync("office", services));
        Step[] locks = [.. services.Select(service => Call(service, Lock()))];

        int[] attempts = await CollideAsync(
            (callers[1][0], locks[1], locks[2]), (callers[1][0], locks[2], locks[0]),
            (callers[0][0], locks[0], locks[1]));

        Assert.Equal([1, 1, 2], attempts);
        Assert.Equal(3, Assert.Single(Victims).Split(" waits in ").Length - 1);
        Assert.Equal((int[])[2, 2, 2], await Task.WhenAll(services.Select(service => CounterAsync(service))));
    }

    [Fact]
    public async Task Cycles_at_the_end_of_a_chain_of_replicated_services_have_one_victim_each()
    {
        App bank = await DeployAsync("bank", replicas: 2), depot = await DeployAsync("depot", [bank], replicas: 2);
        App shop = await DeployAsync("shop", [depot]);
        Step near = Call(depot, Lock()), far = Call(depot, Call(bank, Lock()));

        for (int turn = 0; turn < 4; turn++)
        {
            Assert.Equal((int[])[1, 2], await CollideAsync((shop[0], near, far), (shop[0], far, near)));
        }

        Assert.Equal((4, 8, 8), (Victims.Length, await CounterAsync(depot), await CounterAsync(bank)));
    }

    [Fact]
    public async Task Waiters_behind_a_cycle_are_no_victims()
    {
        App depot = await DeployAsync("depot"), shop = await DeployAsync("shop", [depot]);
        Step remote = Call(depot, Lock());
        Step last = Both(_ => UntilWaitingAsync(depot, 1), remote);
        Step closing = Both(_ => Victims is [] ? UntilWaitingAsync(depot, 3) : Task.CompletedTask, Lock());

        int[] attempts = await CollideAsync(
            (shop[0], Lock(), remote), (shop[0], remote, closing), (shop[0], Insert(), last),
            (shop[0], Insert(), last));

        Assert.Equal([1, 2, 1, 1], attempts);
        Assert.Equal((2, 4), (await CounterAsync(shop), await CounterAsync(depot)));
    }

    [Fact]
    public async Task A_cycle_through_a_parallel_call_in_a_queue_ends_while_the_lock_is_still_held()
    {
        App depot = await DeployAsync("depot"), bank = await DeployAsync("bank");
        App shop = await DeployAsync("shop", [depot, bank]);
        Step queue = Call(depot, Sql("SELECT pg_advisory_xact_lock(1)")), row = Call(bank, Lock());

        int[] attempts = await CollideAsync(
            (shop[0], queue, _ => Until.TrueAsync(() => Victims is [_], "the cycle has a victim")),
            (shop[0], Insert(), replica => Task.WhenAll(queue(replica), row(replica))),
            (shop[0], row, Both(_ => Victims is [] ? UntilWaitingAsync(depot, 1) : Task.CompletedTask, queue)));

        Assert.Equal([1, 1, 2], attempts);
    }

    [Fact]
    public async Task A_long_wait_without_a_cycle_is_left_alone()
    {
        App depot = await DeployAsync("depot"), shop = await DeployAsync("shop", [depot]);
        Step remote = Call(depot, Lock());
        Step slow = Both(_ => UntilWaitingAsync(shop, 1), _ => Task.Delay(TimeSpan.FromSeconds(6)));

        int[] attempts =
            await CollideAsync((shop[0], remote, slow), (shop[0], Lock(), remote), (shop[0], Insert(), Lock()));

        Assert.Equal([1, 1, 1], attempts);
        Assert.Empty(Victims);
    }

    /// <summary>The younger one's PREPARE waits for a lock, in a deferred trigger of the service.</summary>
    [Fact]
    public async Task A_transaction_that_has_begun_to_commit_is_not_the_victim()
    {
        App depot = await DeployAsync("depot"), bank = await DeployAsync("bank");
        App shop = await DeployAsync("shop", [depot, bank]);
        await AskAsync(depot.Database, """
            CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS
                'BEGIN UPDATE counters SET n = n + 1 WHERE id = 1; RETURN NULL; END';
            CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION late();
            SELECT 1
            """);
        Step afterPrepare = _ => Victims is [] ? UntilWaitingAsync(depot, 1) : Task.CompletedTask;

        int[] attempts = await CollideAsync(
            (shop[0], Call(depot, Lock()), Both(afterPrepare, Call(bank, Lock()))),
            (shop[0], Call(bank, Lock()), Call(depot, Insert())));

        Assert.Equal([2, 1], attempts);
        Assert.Equal((2, 2), (await CounterAsync(depot), await CounterAsync(bank)));
    }

    [Fact]
    public async Task A_victim_that_ignores_its_error_loses_its_locks_and_cannot_commit()
    {
        App depot = await DeployAsync("depot"), shop = await DeployAsync("shop", [depot]);
        TaskCompletionSource holds = new();
        Task older = CcrOf(shop[0]).RunAsync(async _ =>
        {
            await Call(depot, Lock())(shop[0]);
            holds.TrySetResult();
            await UntilWaitingAsync(depot, 1);
            await Lock()(shop[0]);
        });
        await holds.Task;

        await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await Lock()(shop[0]);
            await Assert.ThrowsAsync<HttpRequestException>(() => Call(depot, Lock())(shop[0]));
            await older;
            scope.Complete();
        });

        Assert.Single(Victims);
        Assert.Equal((1, 1), (await CounterAsync(shop), await CounterAsync(depot)));
    }

    [Fact]
    public async Task The_victim_of_a_cycle_within_a_service_is_retried_whatever_the_status_of_its_response()
    {
        string second = await NewDatabaseAsync();
        await _server.ExecuteAsync(Counters, second);
        string text = _server.ConnectionString(second);
        App depot = await DeployAsync(
            "depot",
            add: builder => builder.Services.AddCcr(ccr => ccr.AddPostgreSql("other", text)),
            map: app => app.MapPost("/steps/{key}", async (string key) =>
                await Record.ExceptionAsync(() => RunStepAsync(key, app)) is null ? Results.Ok() : Results.Conflict()));
        App shop = await DeployAsync("shop", [depot]);
        Step one = Call(depot, Lock()), other = Call(depot, Lock(1, "other"));

        Assert.Equal((int[])[1, 2], await CollideAsync((shop[0], one, other), (shop[0], other, one)));

        Assert.Equal(2, await CounterAsync(depot));
    }

    [Fact]
    [Needs("mariadbd")]
    public async Task A_cycle_in_MariaDB_has_one_victim()
    {
        MariaDbInstance server = Keep(await MariaDbInstance.StartNewAsync());
        async Task<App> DeployOnMariaDbAsync(string name, App[] calls, int replicas)
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}; USE {name}; {Counters}");
            return await DeployAsync(name, calls, replicas, add: builder =>
                builder.Services.AddCcr(ccr => ccr.AddMariaDb("rows", server.ConnectionString(name))));
        }

        App depot = await DeployOnMariaDbAsync("depot", [], 1), shop = await DeployOnMariaDbAsync("shop", [depot], 2);
        Step local = Lock(1, "rows"), remote = Call(depot, local);

        Assert.Equal((int[])[1, 2], await CollideAsync((shop[0], local, remote), (shop[1], remote, local)));

        Assert.Single(Victims);
        Assert.Equal("2 2", await server.ScalarAsync(
            "SELECT CONCAT(s.n, ' ', d.n) FROM shop.counters s JOIN depot.counters d USING (id) WHERE id = 1"));
    }
}
