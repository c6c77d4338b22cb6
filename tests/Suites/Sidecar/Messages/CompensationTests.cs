using System.Data.Common;
using System.Text;
using Ccr.Sidecar.Tests.Services;
using Npgsql;

namespace Ccr.Sidecar.Tests.Messages;

/// <summary>The request "compensate" of the control protocol, with its two functions.</summary>
[Trait("Category", "Long")]
public sealed class CompensationTests(Messaging apps, ITestOutputHelper output) : MessagingTest(apps, output)
{
    private const string Begin = "SELECT ccr.begin_call()";

    [Fact]
    public async Task Only_a_call_that_returns_and_commits_is_not_undone()
    {
        string large = $"\"é\n{new string('a', 1_000_000)}\"", key = "";
        (await Shop.RunAsync(async work =>
        {
            await CallAsync(work, "shop/kept");
            await work.CallAsync("billing/call");
            key = await work.ScalarAsync(Begin);
            Assert.Equal("stored", (await StoreAsync(work, key, "shop/threw", large)).State);
        })).AssertCommitted();
        (await Shop.RunAsync(async work =>
        {
            await CallAsync(work, "shop/rolled-back");
            throw new InvalidOperationException();
        })).AssertFailed();

        await AssertRowsAsync(Shop, "rolled-back threw");
        Assert.Contains(new("threw", key, large, "application/json"), Deliveries);
    }

    [Fact]
    public async Task The_driver_s_own_rollback_undoes_the_call()
    {
        (await Shop.RunAsync(async work =>
        {
            await using NpgsqlConnection connection = (NpgsqlConnection)await work.Open();
            await using DbTransaction own = await connection.BeginTransactionAsync();
            string key = $"{await new NpgsqlCommand(Begin, connection).ExecuteScalarAsync()}";
            Assert.Equal("stored", (await StoreAsync(work, key, "billing/refund")).State);
            await new NpgsqlCommand($"SELECT ccr.end_call('{key}')", connection).ExecuteScalarAsync();
            await own.RollbackAsync();

            // The message may be released from now on, so the call must not count any more.
            await Assert.ThrowsAsync<PostgresException>(() => work.ScalarAsync($"SELECT ccr.end_call('{key}')"));
            await work.InsertAsync("order");
        })).AssertCommitted();

        await AssertRowsAsync(Billing, "refund");
    }

    [Fact]
    public async Task A_kill_during_the_call_undoes_it()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop.Sidecar);
        Work work = Shop.WorkOf(transaction.Reply.Token);
        Assert.Equal("stored", (await StoreAsync(work, await work.ScalarAsync(Begin), "shop/refund")).State);
        await Shop.Sidecar.KillAsync();
        await Shop.Sidecar.StartAgainAsync();

        await AssertRowsAsync(Shop, "refund");
    }

    [Fact]
    public async Task A_handler_of_a_message_can_make_a_compensated_call()
    {
        int attempts = 0;
        Shop.Handler = async (work, http) =>
        {
            await CallAsync(work, $"billing/refund-{++attempts}");
            http.Response.StatusCode = attempts == 1 ? 500 : 200;
        };
        await SqlAsync("SELECT ccr.send('shop/charges', '1')");

        await AssertRowsAsync(Billing, "refund-1");
        Assert.Equal(2, attempts);
    }

    [Fact]
    public async Task A_service_s_call_follows_its_caller_s_outcome()
    {
        Billing.Handler = (work, http) => http.Request.Headers.ContainsKey("ccr-message")
            ? ReceiveAsync(work, http)
            : CallAsync(work, $"billing/refund-{App.IdOf(http)}", Billing);
        (await Shop.RunAsync(work => work.CallAsync("billing/kept"))).AssertCommitted();
        (await Shop.RunAsync(async work =>
        {
            await work.CallAsync("billing/dropped");
            throw new InvalidOperationException();
        })).AssertFailed();

        await Until.TrueAsync(
            async () => await Billing.Server.ScalarAsync("SELECT count(*) FROM ccr.outbox_jobs", "billing") == "0",
            "no message is left");
        Assert.Equal("refund-dropped", await Billing.RowsAsync());
    }

    [Fact]
    public async Task A_wrong_request_stores_nothing()
    {
        string foreign = await SqlAsync(Begin), used = "";
        (await Shop.RunAsync(async work =>
        {
            await AssertRefusedAsync(work, foreign, "shop/a", "ccr.begin_call()");
            used = await CallAsync(work, "shop/a");
            await AssertRefusedAsync(work, foreign, "shop/a", "ccr.begin_call()");
            await AssertRefusedAsync(work, used, "shop/a", "ccr.begin_call()");
            await AssertRefusedAsync(work, used, "shoop/a", "did you mean shop?");
            await AssertRefusedAsync(work, used, "shop/../a", "NAME/PATH");
            await AssertRefusedAsync(work with { Token = "none" }, used, "shop/a", "No open transaction");
        })).AssertCommitted();
        await SqlAsync($"DELETE FROM ccr.outbox_calls WHERE id = '{foreign}'");

        await AssertRowsAsync(Shop, "");

        async Task AssertRefusedAsync(Work work, string key, string destination, string words) =>
            Assert.Contains(words, (await StoreAsync(work, key, destination)).Error, StringComparison.Ordinal);
    }

    /// <summary>Does what a package does around a call that returns.</summary>
    private async Task<string> CallAsync(Work work, string destination, SidecarApp? app = null)
    {
        string key = await work.ScalarAsync(Begin);
        ControlReply reply = await StoreAsync(work, key, destination, app: app);
        Assert.True(reply.State == "stored", reply.Error);
        return await work.ScalarAsync($"SELECT ccr.end_call('{key}')");
    }

    private async Task<ControlReply> StoreAsync(
        Work work, string key, string destination, string body = "", SidecarApp? app = null)
    {
        int bytes = Encoding.UTF8.GetByteCount(body);
        using ProgramTransaction request = await ProgramTransaction.BeginAsync(
            (app ?? Shop).Sidecar,
            $$"""{"compensate":"{{work.Token}}","key":"{{key}}","destination":"{{destination}}","bytes":{{bytes}}}"""
                + (body is "" ? "" : $"\n{body}"));
        return request.Reply;
    }
}
