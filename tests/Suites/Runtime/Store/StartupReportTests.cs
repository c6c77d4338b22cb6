using Ccr.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>What a replica says and leaves behind when its start meets a mistake, or a dead replica's work.</summary>
[Trait("Category", "Integration")]
public sealed class StartupReportTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    public async Task A_start_with_one_database_under_two_names_leaves_nothing_behind()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await Assert.ThrowsAsync<CcrRefusedException>(
            () => StartReplicaAsync(DefaultsOf(orders, orders with { Name = "stock" })));
        await StopReplicasAsync();
        Assert.Equal("free", await orders.AskAsync("SELECT string_agg(status, ',') FROM ccr.slots"));

        IHost corrected = await StartReplicaAsync(DefaultsOf(orders, stock));

        await WriteAsync(CcrOf(corrected), 1, orders, stock);
        Assert.Equal("Healthy", await HealthAsync(corrected));
        Assert.Empty(Seen.Lines("may stay locked"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_log_that_falls_back_to_a_directory_is_reported_unless_the_program_names_it(bool isNamed)
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync($"CREATE ROLE {orders.Own} LOGIN");

        IHost replica = await StartReplicaAsync(
            DefaultsOf(orders with { User = orders.Own }), isNamed ? ccr => ccr.UseLog(Folder) : null);

        Assert.StartsWith(
            isNamed ? "Healthy" : "Degraded The log of shop is in the directory", await HealthAsync(replica));
        Assert.Equal(isNamed ? 0 : 1, Seen.Values(1215, "Text").Length);
        Assert.All(Seen.Values(1215, "Text"), text => Assert.Contains("ccrctl sql", text));
    }

    [Fact]
    public async Task Recovery_logs_what_it_has_rolled_back()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker killed = await StartProcessAsync(SettingsOf(orders, stock));
        Task held = orders.Gate.SwallowAsync(orders.Deciding);
        killed.Write(1, orders, stock);
        await held;
        await killed.KillAsync();
        orders.Gate.Open();

        await StartReplicaAsync(SettingsOf(orders, stock));

        await RecoveredAsync(stock);
        await Until.TrueAsync(() => Seen.Lines("Recovered shop-r1").Length > 0, "it is logged", 15_000);
        Assert.Contains("in stock: 0 committed, 1 rolled back.", Assert.Single(Seen.Lines("Recovered shop-r1")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_wrong_port_is_reported_without_advice_about_the_log(bool isUsedSecond)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        orders.Gate.Shut();
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(DefaultsOf(orders, stock)));

        CcrManagerLostException error = await Assert.ThrowsAsync<CcrManagerLostException>(
            () => WriteAsync(ccr, 1, isUsedSecond ? [stock, orders] : [orders, stock]));

        Assert.StartsWith($"Cannot connect to orders at 127.0.0.1:{orders.Gate.Port}", error.Message);
        Assert.DoesNotContain("UseLog", error.Message);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false, "PREPARE TRANSACTION", "ROLLBACK PREPARED", "'ccr1/shop-r0/1/-/-/a/1/1/b/s9c'")]
    [InlineData(true, "XA PREPARE", "XA ROLLBACK", "'shop-r0/1','-/-/a/1/1/b/s9c',1128485425")]
    public async Task A_branch_that_only_a_newer_release_can_recover_is_reported(
        bool isMariaDb, string prepare, string rollBack, string name)
    {
        Db stock = await DatabaseAsync("stock", isMariaDb);
        await stock.AskAsync(isMariaDb
            ? $"XA START {name}; INSERT INTO t VALUES (1); XA END {name}; {prepare} {name}"
            : $"BEGIN; INSERT INTO t VALUES (1); {prepare} {name}");
        try
        {
            await BecomesAsync(await StartReplicaAsync(SettingsOf(stock)), HealthStatus.Degraded, "newer release");
        }
        finally
        {
            await stock.AskAsync($"{rollBack} {name}");
        }
    }
}
