using System.Globalization;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>The sidecar's own metrics, as /metrics has them.</summary>
[Trait("Category", "Integration")]
public sealed class MetricTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    [Fact]
    public async Task An_ordinary_transaction_counts_nothing()
    {
        (Counts shop, Counts billing) = (await CountsAsync(Shop), await CountsAsync(Billing));

        // One connection, because a next one could wait for the end of the last one's turn.
        (await OrderAsync(Shop, work => work.CallAsync("billing/charge"))).AssertCommitted();

        Assert.Equal((shop, billing), (await CountsAsync(Shop), await CountsAsync(Billing)));
    }

    [Theory]
    [InlineData("commit", 1)]
    [InlineData("rollback", 0)]
    public async Task A_callers_unused_token_counts_at_a_commit(string answer, int unused)
    {
        Counts before = await CountsAsync(Shop);
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop.Sidecar);

        await transaction.SendAsync(answer);

        Assert.Equal(before with { Unused = before.Unused + unused }, await CountsAsync(Shop));
    }

    [Fact]
    public async Task A_requests_unused_token_counts_at_the_service()
    {
        (Counts shop, Counts billing) = (await CountsAsync(Shop), await CountsAsync(Billing));
        Billing.Handler = (_, _) => Task.CompletedTask;

        (await Shop.RunAsync(work => work.SendAsync("GET", "billing/price"))).AssertCommitted();

        Assert.Equal(shop, await CountsAsync(Shop));
        Assert.Equal(billing with { Unused = billing.Unused + 1 }, await CountsAsync(Billing));
    }

    [Theory]
    [InlineData("PREPARE TRANSACTION 'own'", 1)]
    [InlineData("SELECT 1/0", 0)]
    public async Task A_statement_counts_if_the_sidecar_has_refused_it(string sql, int refused)
    {
        Counts before = await CountsAsync(Shop);

        (await Shop.RunAsync(work => work.ScalarAsync(sql))).AssertFailed();

        Assert.Equal(before with { Refused = before.Refused + refused }, await CountsAsync(Shop));
    }

    [Fact]
    public async Task A_refused_join_counts()
    {
        Counts before = await CountsAsync(Shop);
        using RawDriver driver =
            await RawDriver.OpenAsync(Shop.Sidecar.PostgreSqlPort, Frontend.Startup("user\0ccr\0database\0own\0"));

        Assert.Equal("E:25000 Z:I", await driver.QueryAsync($"SET ccr_transaction = 'ccr_{Guid.NewGuid():N}'"));

        Assert.Equal(before with { Refused = before.Refused + 1 }, await CountsAsync(Shop));
    }

    [Fact]
    public async Task A_wait_for_an_idle_connection_counts_with_its_time_and_its_refusal()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop.Sidecar);
        using RawDriver first = await RawDriver.OpenAsync(transaction, "own");
        using RawDriver second = await RawDriver.OpenAsync(transaction, "own");
        await first.QueryAsync("BEGIN");
        await first.QueryAsync("SELECT 1");
        Counts before = await CountsAsync(Shop);

        Assert.Equal("E:25000", await second.ValueAsync("SELECT 1"));

        Counts after = await CountsAsync(Shop);
        Assert.Equal((before.Waits + 1, before.Refused + 1), (after.Waits, after.Refused));
        Assert.InRange(after.WaitSeconds - before.WaitSeconds, SidecarLimits.Turn.TotalSeconds / 2, double.MaxValue);
        Assert.Equal("failed", (await transaction.SendAsync("rollback")).State);
    }

    /// <summary>The counters are there from the start, and the histogram from its first wait.</summary>
    private static async Task<Counts> CountsAsync(SidecarApp app)
    {
        string[] lines = (await SidecarApp.Http.GetStringAsync(new Uri($"{app.Sidecar.HealthUrl}metrics"))).Split('\n');
        return new(
            Values("turn_wait_seconds_count").Sum(), Values("turn_wait_seconds_sum").Sum(),
            Values("refused_statements_total").Single(), Values("unused_tokens_total").Single());

        IEnumerable<double> Values(string name) =>
            lines.Where(line => line.StartsWith($"ccr_sidecar_{name}", StringComparison.Ordinal))
                .Select(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    private sealed record Counts(double Waits, double WaitSeconds, double Refused, double Unused);
}
