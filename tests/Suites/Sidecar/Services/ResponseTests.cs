using System.Data.Common;
using Microsoft.AspNetCore.Http;
using Npgsql;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>What the response of a service's program means for the transaction.</summary>
[Trait("Category", "Integration")]
public sealed class ResponseTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    private const string Conflict = "DO $$ BEGIN RAISE serialization_failure; END $$";

    [Theory]
    [InlineData("shop", 200)]
    [InlineData("shop", 204)]
    [InlineData("shop", 304)]
    [InlineData("till", 201)]
    public async Task Below_400_the_work_commits_with_the_caller(string caller, int status)
    {
        Billing.Handler = InsertAndRespond(_ => status);

        Ending ending = await OrderAsync(Caller(caller), async work =>
        {
            Assert.Equal(status, (await work.SendAsync("POST", "billing/charge")).Status);
            Assert.Equal("", await Billing.RowsAsync());
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Caller(caller), "order", "charge");
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("till")]
    public async Task The_callers_rollback_undoes_the_work(string caller)
    {
        Ending ending = await OrderAsync(Caller(caller), async work =>
        {
            await work.CallAsync("billing/charge");
            throw new InvalidOperationException("The customer has left.");
        });

        ending.AssertFailed();
        Assert.IsType<InvalidOperationException>(ending.Thrown);
        await AssertRowsAsync(Caller(caller), "", "");
    }

    [Theory]
    [InlineData("shop", "first", "b c")]
    [InlineData("shop", "b", "c first")]
    [InlineData("till", "c", "b first")]
    public async Task A_4xx_undoes_only_that_request(string caller, string rejected, string rows)
    {
        Billing.Handler = InsertAndRespond(id => id == rejected ? 402 : 200);

        Ending ending = await OrderAsync(Caller(caller), async work =>
        {
            foreach (string id in (string[])["first", "b", "c"])
            {
                Assert.Equal(id == rejected ? 402 : 200, (await work.SendAsync("POST", $"billing/{id}")).Status);
            }
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Caller(caller), "order", rows);
    }

    [Theory]
    [InlineData("SELECT 1 / 0")]
    [InlineData("BEGIN; SELECT 1 / 0")]
    public async Task After_a_failed_statement_and_a_4xx_the_caller_can_still_commit(string statements)
    {
        Billing.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            if (App.IdOf(http) == "wrong")
            {
                await using DbConnection connection = await work.Open();
                await Assert.ThrowsAsync<PostgresException>(() => ExecuteAsync(connection, statements.Split("; ")));
                http.Response.StatusCode = 409;
            }
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await work.CallAsync("billing/before");
            Assert.Equal(new Reply(409, ""), await work.SendAsync("POST", "billing/wrong"));
            await work.CallAsync("billing/then");
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "before then");
    }

    [Fact]
    public async Task A_4xx_after_a_further_call_rolls_everything_back()
    {
        Billing.Handler = async (work, http) =>
        {
            await work.InsertAsync("charge");
            await work.CallAsync("depot/parcel");
            http.Response.StatusCode = 402;
        };

        (await OrderAsync(Shop, work => work.SendAsync("POST", "billing/charge"))).AssertFailed("a further call");

        await AssertRowsAsync(Shop, "", "");
        Assert.Equal(("POST /parcel", ""), (Assert.Single(Depot.Requests), await Depot.RowsAsync()));
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("till")]
    public async Task A_5xx_rolls_back_although_the_caller_asks_for_a_commit(string caller)
    {
        Billing.Handler = async (work, http) =>
        {
            await InsertAndRespond(_ => 500)(work, http);
            await http.Response.WriteAsync("out of paper");
        };

        Ending ending = await OrderAsync(Caller(caller), async work =>
            Assert.Equal(new Reply(500, "out of paper"), await work.SendAsync("POST", "billing/charge")));

        ending.AssertFailed();
        await AssertRowsAsync(Caller(caller), "", "");
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("till")]
    public async Task A_5xx_at_the_end_of_a_chain_is_not_retried_although_it_cancels_the_request(string caller)
    {
        Depot.Handler = InsertAndRespond(_ => 500);
        Billing.Handler = async (work, http) =>
        {
            await work.SendAsync("POST", "depot/parcel");
            await AbortedAsync(http);
        };

        (await OrderAsync(Caller(caller), work => work.CallAsync("billing/charge"))).AssertFailed("500");

        Assert.Single(Depot.Requests);
    }

    [Fact]
    public async Task A_handler_that_hides_a_conflict_does_not_commit()
    {
        Billing.Handler = async (work, http) =>
        {
            await work.InsertAsync("charge");
            await Assert.ThrowsAsync<PostgresException>(
                () => work.ScalarAsync("DO $$BEGIN RAISE SQLSTATE '40001'; END$$"));
        };

        (await OrderAsync(Shop, work => work.SendAsync("POST", "billing/charge"), retries: 0)).AssertFailed();

        await AssertRowsAsync(Shop, "", "");
    }

    [Theory]
    [InlineData("shop", "POST")]
    [InlineData("shop", "DELETE")]
    [InlineData("till", "PUT")]
    public async Task A_handler_that_ignores_its_token_is_reported_and_not_retried(string caller, string method)
    {
        Billing.Handler = (_, _) => Billing.Server.ExecuteAsync("INSERT INTO ledger VALUES ('outside')", "billing");

        Ending ending = await OrderAsync(Caller(caller), work => work.SendAsync(method, "billing/charge"));

        ending.AssertFailed("token", state: caller == "shop" ? "unknown" : "failed");
        await AssertRowsAsync(Caller(caller), "", "outside");
    }

    [Fact]
    public async Task Each_write_request_must_use_its_own_token()
    {
        Billing.Handler = (work, http) => App.IdOf(http) == "used" ? work.InsertAsync("used") : Task.CompletedTask;

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await work.CallAsync("billing/used");
            await work.CallAsync("billing/ignored");
        });

        ending.AssertFailed("token", state: "unknown");
        await AssertRowsAsync(Shop, "", "");
    }

    [Theory]
    [InlineData("GET", 200, false)]
    [InlineData("HEAD", 200, false)]
    [InlineData("POST", 200, true)]
    [InlineData("POST", 400, false)]
    public async Task A_read_a_rejection_and_an_echo_need_not_use_the_token(string method, int status, bool isEchoed)
    {
        Billing.Handler = (work, http) =>
        {
            http.Response.StatusCode = status;
            http.Response.Headers[Work.Header] = isEchoed ? work.Token : null;
            return Task.CompletedTask;
        };

        Ending ending = await OrderAsync(
            Shop, async work => Assert.Equal(status, (await work.SendAsync(method, "billing/price")).Status));

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "");
    }

    [Fact]
    public async Task A_token_is_no_user_after_the_response()
    {
        (Work Work, DbConnection Connection) kept = (null!, null!);
        Billing.Handler = async (work, _) =>
        {
            kept = (work, await work.Open());
            await ExecuteAsync(kept.Connection, "INSERT INTO ledger VALUES ('charge')");
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await work.CallAsync("billing/charge");
            await using DbConnection connection = kept.Connection;
            PostgresException late = await Assert.ThrowsAsync<PostgresException>(
                () => ExecuteAsync(connection, "INSERT INTO ledger VALUES ('late')"));
            Assert.Equal("25000", late.SqlState);
            await Assert.ThrowsAsync<PostgresException>(kept.Work.Open);
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "charge");
    }

    [Theory]
    [InlineData("shop", "conflict")]
    [InlineData("till", "conflict")]
    [InlineData("shop", "death")]
    [InlineData("till", "death")]
    [InlineData("shop", "death in the body")]
    public async Task A_conflict_and_the_programs_death_are_retried_as_a_new_transaction(string caller, string fault)
    {
        Billing.Handler = async (work, http) =>
        {
            await work.InsertAsync($"charge{Billing.Requests.Count}");
            if (Billing.Requests.Count == 1 && fault == "conflict")
            {
                await work.ScalarAsync(Conflict);
            }
            else if (Billing.Requests.Count == 1)
            {
                http.Response.ContentLength = 100;
                await (fault == "death" ? Task.CompletedTask : http.Response.WriteAsync("the start"));
                http.Abort();
            }
        };

        (await OrderAsync(Caller(caller), work => work.CallAsync("billing/charge"))).AssertCommitted(attempts: 2);

        await AssertRowsAsync(Caller(caller), "order", "charge2");
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("depot")]
    [InlineData("billing")]
    public async Task A_conflict_in_a_chain_is_retried_by_the_first_caller(string place)
    {
        Func<Work, HttpContext, Task> charge = async (work, _) =>
        {
            await work.InsertAsync("charge");
            await work.CallAsync("depot/parcel");
            await work.ScalarAsync((place, Billing.Requests.Count) == ("billing", 1) ? Conflict : "SELECT 1");
        };
        Func<Work, HttpContext, Task> parcel = (work, _) =>
            (place, Depot.Requests.Count) == ("depot", 1) ? work.ScalarAsync(Conflict) : work.InsertAsync("parcel");

        // The error response and the managers' reason race, so one round would rarely show a lost reason.
        for (int round = 0; round < 8; round++)
        {
            await InitializeAsync();
            (Billing.Handler, Depot.Handler) = (charge, parcel);

            (await OrderAsync(Shop, work => work.CallAsync("billing/charge"))).AssertCommitted(attempts: 2);

            await AssertRowsAsync(Shop, "order", "charge");
            Assert.Equal("parcel", await Depot.RowsAsync());
        }
    }

    private static Func<Work, HttpContext, Task> InsertAndRespond(Func<string, int> statusOf) => async (work, http) =>
    {
        await App.InsertAsync(work, http);
        http.Response.StatusCode = statusOf(App.IdOf(http));
    };

    private static async Task ExecuteAsync(DbConnection connection, params string[] statements)
    {
        foreach (string statement in statements)
        {
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = statement;
            await command.ExecuteNonQueryAsync();
        }
    }
}
