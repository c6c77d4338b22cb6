using System.Text.RegularExpressions;
using Ccr.Ccrctl;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests;

/// <summary>A standby that is left out, and its promotion (ADR 0046).</summary>
[Trait("Category", "Integration")]
public sealed partial class StandbyTroubleTests(Servers servers, ITestOutputHelper output)
    : StandbyTest(servers, output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_standby_that_hangs_is_left_out_until_it_has_caught_up()
    {
        (CcrRuntime ccr, Db[] databases) = await StartShopAsync();
        Link.BlocksResponses = true;
        await SellAsync(ccr, isAssisted: false, 1, databases).WaitAsync(Limit);

        string health = await BecomesAsync(LastReplica, HealthStatus.Degraded, "standby replica");
        Assert.Contains("standby-never-promoted:replica", health);
        await Until.TrueAsync(
            async () => await CcrctlAsync(databases, "check") is (1, var text) && text.Contains("standby-left-out"),
            "the replica has published the problem", 60_000);
        Link.Heal();
        await BecomesAsync(LastReplica, HealthStatus.Healthy);

        ccr.Database("stock").Standbys!.Patience = Endless;
        Task sale = await HoldAsync(() => SellAsync(ccr, isAssisted: false, 2, databases));
        Link.Heal();
        await sale.WaitAsync(Limit);
    }

    [Fact]
    public async Task A_standby_whose_position_cannot_be_read_is_left_out()
    {
        await Primary.ExecuteAsync("CREATE ROLE shop LOGIN");
        (CcrRuntime ccr, Db[] databases) = await StartShopAsync("shop");
        await SellAsync(ccr, isAssisted: false, 1, databases);

        await BecomesAsync(LastReplica, HealthStatus.Degraded, "pg_read_all_stats");
        await Primary.ExecuteAsync("GRANT pg_read_all_stats TO shop");
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Fact]
    public async Task One_message_names_the_declaration_when_the_wait_dominates()
    {
        (CcrRuntime ccr, Db[] databases) = await StartShopAsync();
        ccr.Database("stock").Standbys!.Patience = Endless;
        Link.Delay = TimeSpan.FromMilliseconds(300);
        await Until.TrueAsync(
            async () =>
            {
                await SellAsync(ccr, isAssisted: false, 1, databases);
                return Seen.Lines("most of their time").Length > 0;
            },
            "the advice is logged", 120_000);
        await SellAsync(ccr, isAssisted: false, 2, databases);

        Assert.Contains("standby-never-promoted:replica", Assert.Single(Seen.Lines("most of their time")));
    }

    /// <summary>The archiver has another name than the usual ones, and confirms no position.</summary>
    [Fact]
    public async Task An_archiver_is_no_standby()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        using TestProcess archiver = new TestCommand(
        [
            PostgreSqlPrograms.Find("pg_receivewal"), "-n", "-D", Directory.CreateDirectory($"{Folder}/wal").FullName,
            "-d", $"host=127.0.0.1 port={Primary.Port} user=ccr application_name=vault",
        ]).Start();
        await Until.TrueAsync(
            async () => await Primary.ScalarAsync("SELECT reply_time IS NOT NULL FROM pg_stat_replication") == "True",
            "the archiver streams", 60_000);
        CcrRuntime ccr = await StartShopAsync([orders, stock], Endless);

        await SellAsync(ccr, isAssisted: false, 1, [orders, stock]).WaitAsync(Limit);
        Assert.Equal("Healthy", (await HealthAsync(LastReplica)).Split(' ')[0]);
        Assert.False(ccr.Database("stock").Standbys!.HasStandbys);
    }

    [Fact]
    public async Task The_promotion_of_a_standby_that_was_away_is_damage_until_an_operator_forgets_it()
    {
        (CcrRuntime ccr, Db[] databases) = await StartShopAsync();
        string kept = await SellAsync(ccr, 1, databases);
        await CaughtUpAsync();
        Link.Shut();
        string[] lost = [await SellAsync(ccr, 2, databases), await SellAsync(ccr, 3, databases)];
        await BecomesAsync(LastReplica, HealthStatus.Degraded, "disconnected");
        await FailOverAsync();

        await Until.TrueAsync(() => Seen.Lines("ccrctl forget").Length > 0, "the damage is recorded", 60_000);
        Assert.False(await databases[1].HasAsync(2));
        await StopReplicasAsync();
        await StartShopAsync(databases, patience: 1);
        string health = await BecomesAsync(LastReplica, HealthStatus.Degraded, "heuristic damage");
        Assert.Matches(@"from \d{4}-\d\d-\d\d \d\d:\d\d:\d\d to .* UTC", health);
        Assert.Contains($"They include {lost[0]}, {lost[1]}.", health);
        Assert.DoesNotContain($"{kept},", health);
        Assert.Equal(2, (await CcrctlAsync(databases, "check")).Code);

        string id = Forget().Match(Seen.Lines("ccrctl forget")[0]).Groups[1].Value;
        Assert.Equal(ExitCodes.Done, (await CcrctlAsync(databases, "forget", id, "--yes", "--i-know")).Code);
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Fact]
    public async Task The_first_commit_of_a_process_that_has_never_seen_the_standby_is_reported_too()
    {
        (_, Db[] databases) = await StartShopAsync();
        await CaughtUpAsync();
        await StopReplicasAsync();
        Link.Shut();
        await Until.TrueAsync(
            async () => await databases[1].AskAsync("SELECT count(*) FROM pg_stat_replication") == "0",
            "the standby is disconnected");
        string lost = await SellAsync(await StartShopAsync(databases, patience: 1), 1, databases);
        await FailOverAsync();

        Assert.False(await databases[1].HasAsync(1));
        Assert.Contains(lost, await BecomesAsync(LastReplica, HealthStatus.Degraded, "heuristic damage"));
    }

    [GeneratedRegex(@"ccrctl forget (\S+)")]
    private static partial Regex Forget();

    /// <summary>Returns the transaction's ID.</summary>
    private async Task<string> SellAsync(CcrRuntime ccr, int row, Db[] databases)
    {
        await SellAsync(ccr, isAssisted: false, row, databases).WaitAsync(Limit);
        return (string)Seen.Spans.Last().GetTagItem("ccr.action.id")!;
    }

    /// <summary>Only stock has the standby.</summary>
    private async Task<(CcrRuntime Ccr, Db[] Databases)> StartShopAsync(string user = "ccr")
    {
        Db stock = await DatabaseAsync("stock", cluster: Primary) with { User = user };
        await stock.AskAsync($"ALTER DATABASE {stock.Own} OWNER TO {user}");
        Db[] databases = [await DatabaseAsync("orders"), stock];
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync(databases, patience: 1);
        await DecidesAsync(ccr, isAssisted: false, databases);
        return (ccr, databases);
    }
}
