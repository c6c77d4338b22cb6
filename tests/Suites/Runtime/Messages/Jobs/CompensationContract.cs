using System.Collections.Concurrent;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>A compensation is delivered unless its call returns and its work commits.</summary>
public abstract class CompensationContract(Servers servers, ITestOutputHelper output) : JobsTest(servers, output)
{
    private readonly ConcurrentDictionary<string, string> _keys = [];

    protected abstract Task<Db> NewAsync(string name);

    [Fact]
    public async Task Each_way_of_not_committing_a_call_delivers_its_compensation_with_its_key()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime ccr = await StartHandlingAsync(orders);
        int attempts = 0;

        await ccr.RunAsync(_ => ChargeAsync(ccr, "committed"));
        using (Scope())
        {
            await ChargeAsync(ccr, "rolled back");
        }

        await ccr.RunAsync(async cancel =>
        {
            await ChargeAsync(ccr, ++attempts == 1 ? "retried" : "second attempt");
            await ccr.RunInSavepointAsync(_ => ChargeAsync(ccr, $"savepoint {attempts}"), commitIf: _ => false, cancel);
            await using (await (await ccr.OpenAsync("orders", cancel)).BeginTransactionAsync(cancel))
            {
                await ChargeAsync(ccr, $"own savepoint {attempts}");
            }

            await Assert.ThrowsAsync<IOException>(
                () => ChargeAsync(ccr, $"thrown {attempts}", () => throw new IOException()));
            ThrowConflictIf(attempts == 1);
        });

        await IsEmptyAsync(orders);
        Assert.Equal(
            [
                "own savepoint 1", "own savepoint 2", "retried", "rolled back", "savepoint 1", "savepoint 2",
                "thrown 1", "thrown 2",
            ],
            Bodies.Order());
        Assert.All(Calls, undo => Assert.Equal(_keys[Broker.TextOf(undo)], undo.Id));
        Assert.Equal(_keys.Count, _keys.Values.Distinct().Count());
    }

    [Fact]
    public async Task The_message_is_durable_before_the_call_and_waits_while_the_transaction_is_open()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime ccr = await StartSendingAsync(orders);
        await StartHandlingAsync(orders);
        CcrRunOptions serializable = new() { IsolationLevel = System.Data.IsolationLevel.Serializable };

        await ccr.RunAsync(
            async cancel =>
            {
                await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
                await ChargeAsync(ccr, "slow", async () =>
                {
                    using TransactionScope outside =
                        new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
                    string jobs = Table(orders, "outbox_jobs");
                    Assert.Equal("1", await orders.AskAsync($"SELECT count(*) FROM {jobs} WHERE compensates"));

                    // Without a transaction to ask about, only the marker stands between the message and its handler.
                    await orders.AskAsync($"UPDATE {jobs} SET action = '', retry_at = '2020-01-01'");
                    await Task.Delay(3_000, cancel);
                });
            },
            serializable);

        await IsEmptyAsync(orders);
        Assert.Empty(Calls);
    }

    [Fact]
    public async Task A_compensation_waits_while_the_outcome_is_unknown()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            [.. DefaultsOf(orders, stock), InLog], ccr => ccr.AddOutbox("orders").AddLocalDestination("shipping")));
        await StartHandlingAsync(orders, stock);
        Task held = orders.Gate.SwallowAsync(orders.SecondPhase);
        Task sale = Task.Run(() => ccr.RunAsync(async cancel =>
        {
            await ChargeAsync(ccr, "prepared");
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
        }));
        await held;

        await orders.AskAsync($"UPDATE {Table(orders, "outbox_jobs")} SET action = '', retry_at = '2020-01-01'");
        await Task.Delay(3_000); // both replicas sweep meanwhile
        orders.Gate.Shut();
        orders.Gate.Open();

        await sale;
        await IsEmptyAsync(orders);
        Assert.Empty(Calls);
    }

    [Fact]
    public async Task Only_the_wrapped_requests_no_longer_stop_retries()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime ccr = await StartHandlingAsync(orders);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        await using WebApplication provider = builder.Build();
        provider.MapPost("/", () => "");
        await provider.StartAsync();
        using HttpClient http = new();
        int attempts = 0;

        await ccr.RunAsync(async _ =>
        {
            await ChargeAsync(ccr, $"attempt {++attempts}", PostAsync);
            ThrowConflictIf(attempts == 1);
        });
        CcrRefusedException after = await Assert.ThrowsAsync<CcrRefusedException>(() => ccr.RunAsync(async _ =>
        {
            await ChargeAsync(ccr, "before another request", PostAsync);
            await PostAsync();
            ThrowConflictIf(true);
        }));
        CcrRefusedException around = await Assert.ThrowsAsync<CcrRefusedException>(() => ccr.RunAsync(async _ =>
        {
            using (TransactionScope inner =
                new(TransactionScopeOption.RequiresNew, TransactionScopeAsyncFlowOption.Enabled))
            {
                await ChargeAsync(ccr, "committed on its own", PostAsync);
                inner.Complete();
            }

            ThrowConflictIf(true);
        }));

        await IsEmptyAsync(orders);
        Assert.Equal(["attempt 1", "before another request"], Bodies.Order());
        Assert.Equal([RefusalCode.EffectOutside, RefusalCode.EffectOutside], [after.Refusal.Code, around.Refusal.Code]);

        async Task PostAsync() =>
            (await http.PostAsync(provider.Urls.Single(), null)).EnsureSuccessStatusCode().Dispose();
    }

    [Fact]
    public async Task A_failing_compensation_is_tried_for_ever_and_is_reported_as_overdue()
    {
        Db orders = await NewAsync("orders");
        Work = (_, _, _) => throw new InvalidOperationException("The refund is declined.");
        CcrRuntime ccr = await StartHandlingAsync(new MessageHandlerOptions { AttemptsMax = 1 }, orders);
        using (Scope())
        {
            await ChargeAsync(ccr, "refund");
        }

        await HasRowsAsync(orders, "outbox_jobs", 1, "attempts >= 2 AND NOT dead");
        Assert.Equal("delayed", (string?)(await CcrctlAsync(0, orders, "list"))!["messages"]![0]!["state"]);
        Assert.Equal(0, await ReadingAsync(ccr, ReadingNames.CompensationsOverdue));
        await orders.AskAsync(
            $"UPDATE {Table(orders, "outbox_jobs")} SET created_at = created_at - INTERVAL '3' MINUTE");
        await ProblemAsync(ccr, ProblemKinds.CompensationOverdue, "declined");
        Assert.Equal(1, await ReadingAsync(ccr, ReadingNames.CompensationsOverdue));

        Work = (_, _, _) => Task.CompletedTask;
        await IsEmptyAsync(orders);
        await IsHealthyAsync(ccr);
    }

    [Fact]
    public async Task A_handler_can_compensate_and_a_broker_can_get_the_message()
    {
        Db orders = await NewAsync("orders");
        Work = async (ccr, _, cancel) =>
        {
            await ccr.Outbox.CallWithCompensationAsync(
                "events", Bytes($"undo {Calls.Count}"), (_, _) => Task.CompletedTask, cancel);
            ThrowConflictIf(Calls.Count == 1);
        };
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            DefaultsOf(orders), ccr => ccr.AddOutbox("orders", Broker).AddHandler("shipping", HandleAsync)));

        await CommitAsync(ccr, Message("ship"));

        await Broker.HasAsync("undo 1");
        await IsEmptyAsync(orders);
        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(["undo 1"], Broker.Bodies);
    }

    [Fact]
    public async Task Five_hundred_callers_do_not_exhaust_a_small_pool()
    {
        Db orders = await NewAsync("orders");
        string[] settings = [.. DefaultsOf(orders).Select(
            one => one.Contains(orders.Text, StringComparison.Ordinal) ? $"{one};Maximum Pool Size=10" : one)];
        CcrRuntime ccr = CcrOf(
            await StartReplicaAsync(settings, ccr => ccr.AddOutbox("orders").AddHandler("shipping", HandleAsync)));

        await Task.WhenAll(Enumerable.Range(0, 500).Select(
            n => Task.Run(() => ccr.RunAsync(_ => ChargeAsync(ccr, $"{n:d3}"), commitIf: _ => n % 50 != 0))));

        await IsEmptyAsync(orders);
        Assert.Equal(Enumerable.Range(0, 10).Select(n => $"{50 * n:d3}"), Bodies.Order());
    }

    protected Task<bool> ChargeAsync(CcrRuntime ccr, string name, Func<Task>? call = null) =>
        ccr.Outbox.CallWithCompensationAsync("shipping", Bytes(name), async (key, _) =>
        {
            _keys[name] = key;
            if (call is not null)
            {
                await call();
            }

            return true;
        });

    private static void ThrowConflictIf(bool happens)
    {
        if (happens)
        {
            throw new CcrRefusedException(new Refusal(RefusalCode.Deadlock, "A deadlock."));
        }
    }
}

[Trait("Category", "Long")]
public sealed class PostgreSqlCompensationTests(Servers servers, ITestOutputHelper output)
    : CompensationContract(servers, output)
{
    /// <summary>An administrator rolls back the branch with the proof, and the order commits elsewhere.</summary>
    [Fact]
    public async Task A_compensation_waits_after_damage_until_an_operator_decides()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            [.. DefaultsOf(orders, stock), InLog], ccr => ccr.AddOutbox("orders").AddHandler("shipping", HandleAsync)));
        await StartHandlingAsync(orders, stock);
        Task held = orders.Gate.SwallowAsync(orders.SecondPhase);
        Task sale = Task.Run(() => ccr.RunAsync(async cancel =>
        {
            await ChargeAsync(ccr, "damaged");
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
        }));
        await held;
        string name = await orders.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        await orders.AskAsync($"ROLLBACK PREPARED '{name}'");
        orders.Gate.Shut();
        orders.Gate.Open();
        await Task.WhenAny(sale); // it may report the damage, or leave that to recovery
        await ProblemAsync(ccr, ProblemKinds.HeuristicDamage);

        await orders.AskAsync("UPDATE ccr.outbox_jobs SET created_at = '2020-01-01', retry_at = '2020-01-01'");
        await ProblemAsync(ccr, ProblemKinds.CompensationOverdue);
        await Task.Delay(3_000);
        Assert.Empty(Calls);

        string id = (string)(await CcrctlAsync(0, orders, "list"))!["messages"]![0]!["id"]!;
        await CcrctlAsync(0, orders, "discard", id, "--yes", "--i-know");
        await IsEmptyAsync(orders);
        Assert.Empty(Calls);
    }

    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name);
}

[Trait("Category", "Long")]
public sealed class MariaDbCompensationTests(Servers servers, ITestOutputHelper output)
    : CompensationContract(servers, output)
{
    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name, isMariaDb: true);
}

[Trait("Category", "Long")]
[Needs(CondaServers.MySql)]
public sealed class MySqlCompensationTests(Servers servers, MySqlMessageTests.Server mysql, ITestOutputHelper output)
    : CompensationContract(servers, output), IClassFixture<MySqlMessageTests.Server>
{
    protected override Task<Db> NewAsync(string name) => mysql.NewAsync(name);
}
