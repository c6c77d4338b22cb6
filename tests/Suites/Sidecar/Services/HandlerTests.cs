using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>What a handler can ask for: its request's outcome, its transaction's ID, and an isolation level.</summary>
[Trait("Category", "Integration")]
public sealed class HandlerTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    private readonly ConcurrentQueue<Task<string>> _watched = [];

    [Theory]
    [InlineData("shop", 200, true, "committed charge")]
    [InlineData("till", 200, true, "committed charge")]
    [InlineData("shop", 200, false, "failed ")]
    [InlineData("shop", 409, true, "failed ")]
    [InlineData("shop", 500, true, "failed ")]
    public async Task A_watch_gets_the_real_outcome(string caller, int status, bool commits, string outcome)
    {
        Billing.Handler = async (work, http) =>
        {
            await work.InsertAsync("charge");
            await WatchAsync(work);
            http.Response.StatusCode = status;
        };

        await OrderAsync(Caller(caller), async work =>
        {
            await work.SendAsync("POST", "billing/charge");
            Assert.True(status != 200 || !_watched.Single().IsCompleted);
            _ = commits ? 0 : throw new InvalidOperationException("The customer has left.");
        }, retries: 0);

        Assert.Equal(outcome, await Assert.Single(_watched));
    }

    [Theory]
    [InlineData("", "committed ")]
    [InlineData("CREATE TEMP TABLE unprepared ()", "failed ")]
    public async Task A_handler_that_writes_nothing_gets_the_outcome_of_its_caller(string sql, string outcome)
    {
        Billing.Handler = async (work, http) =>
        {
            await WatchAsync(work);
            await (sql == "" ? Task.CompletedTask : work.ScalarAsync(sql));
            http.Response.Headers[Work.Header] = "none";
        };

        await OrderAsync(Shop, work => work.CallAsync("billing/charge"));

        Assert.Equal(outcome, await Assert.Single(_watched));
    }

    [Fact]
    public async Task A_watch_is_failed_when_the_callers_commit_fails()
    {
        Billing.Handler = async (work, _) =>
        {
            await work.InsertAsync("charge");
            await WatchAsync(work);
        };
        await Shop.Server.ExecuteAsync("CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)", Shop.Name);

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await work.ScalarAsync("INSERT INTO late VALUES (1), (1)");
            await work.CallAsync("billing/charge");
        });

        ending.AssertFailed("late");
        Assert.Equal("failed ", await Assert.Single(_watched));
    }

    [Fact]
    public async Task A_watch_after_the_response_gets_the_outcome_of_a_known_token()
    {
        await OrderAsync(Shop, work => work.CallAsync("billing/charge"));

        using ProgramTransaction watch =
            await ProgramTransaction.BeginAsync(Billing.Sidecar, $$"""{"watch":"{{Billing.Tokens.Last()}}"}""");
        using ProgramTransaction other = await ProgramTransaction.BeginAsync(Billing.Sidecar, """{"watch":"other"}""");

        Assert.Equal(("watching", "unknown"), (watch.Reply.State, other.Reply.State));
        Assert.Equal("committed", (await watch.ReadAsync()).State);
    }

    [Fact]
    public async Task A_handler_gets_the_ID_and_a_call_without_a_token_gets_none()
    {
        Billing.Handler = (work, http) => http.Response.WriteAsync($"{http.Request.Headers["ccr-transaction-id"]}");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop.Sidecar);

        Assert.Equal(
            new(200, transaction.Reply.Id!), await Shop.WorkOf(transaction.Reply.Token).SendAsync("GET", "billing/"));
        Assert.Equal(new(200, ""), await Shop.WorkOf("none").SendAsync("POST", "billing/"));
    }

    [Theory]
    [InlineData("BEGIN ISOLATION LEVEL SERIALIZABLE")]
    [InlineData("SET TimeZone = 'Asia/Tokyo'", "BEGIN", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")]
    [InlineData("SHOW transaction_isolation", "SET default_transaction_isolation = serializable", "BEGIN")]
    public async Task A_handler_gets_its_isolation_level(params string[] statements)
    {
        Billing.Handler = async (work, http) =>
        {
            using RawDriver driver = await RawDriver.OpenAsync(
                Billing.Sidecar.PostgreSqlPort, Frontend.Startup("user\0ccr\0database\0billing\0DateStyle\0German\0"));
            foreach (string sql in statements.Prepend($"SET ccr_transaction = '{work.Token}'"))
            {
                await driver.QueryAsync(sql);
            }

            await driver.QueryAsync($"INSERT INTO ledger VALUES (concat('{App.IdOf(http)}', "
                + "current_setting('transaction_isolation'), current_setting('DateStyle')))");
            await driver.QueryAsync("COMMIT");
            http.Response.StatusCode = App.IdOf(http) == "undone" ? 409 : 200;
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await work.SendAsync("POST", "billing/undone");
            await work.CallAsync("billing/");
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "serializableGerman, DMY");
    }

    /// <summary>Records the outcome, and the rows that a hook would then see.</summary>
    private async Task WatchAsync(Work work)
    {
        ProgramTransaction watch =
            await ProgramTransaction.BeginAsync(Billing.Sidecar, $$"""{"watch":"{{work.Token}}"}""");
        Assert.Equal("watching", watch.Reply.State);
        _watched.Enqueue(EndAsync());

        async Task<string> EndAsync()
        {
            using (watch)
            {
                return $"{(await watch.ReadAsync()).State} "
                    + await Billing.Server.ScalarAsync("SELECT string_agg(id, ' ') FROM ledger", Billing.Name);
            }
        }
    }
}
