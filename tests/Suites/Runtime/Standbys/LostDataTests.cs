using Ccr.Demo;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests.Standbys;

/// <summary>A later process finds a loss from the data, and reports nothing else (ADR 0046).</summary>
[Trait("Category", "Long")]
public sealed class LostDataTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    private const string Slot = "SELECT pg_create_physical_replication_slot('far', true)::text";
    private const string Damage = "heuristic damage";

    [Theory]
    [InlineData("named")]
    [InlineData("log")]
    [InlineData("tenant")]
    [InlineData("assisted")]
    public async Task One_sale_without_the_standby_of_an_inactive_slot_is_reported(string kind)
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await KeepStandbyAsync();
        await Primary.ExecuteAsync(Slot);
        CcrRuntime ccr = await StartAsync(both, kind);
        await SellAsync(ccr, kind == "assisted", 1, both);
        await BecomesAsync(LastReplica, HealthStatus.Degraded, "pg_drop_replication_slot('far')");
        await StopReplicasAsync();

        // The promoted server writes further than the old one, and crashes.
        await Primary.FailOverAsync();
        await both[1].AskAsync("CREATE TABLE other AS SELECT generate_series(1, 20000)");
        await Primary.KillAsync();
        await Primary.StartAsync();
        await StartAsync(both, kind);

        Assert.False(await both[1].HasAsync(1));
        Assert.Contains("A failover of stock", await BecomesAsync(LastReplica, HealthStatus.Degraded, Damage));
    }

    [Theory]
    [InlineData("named")]
    [InlineData("tenant")]
    public async Task Switchovers_that_lose_nothing_are_no_damage_for_a_role_without_grants(string kind)
    {
        await Primary.ExecuteAsync("CREATE ROLE shop LOGIN");
        Db stock = await DatabaseAsync("stock", cluster: Primary) with { User = "shop" };
        await stock.AskAsync($"ALTER DATABASE {stock.Own} OWNER TO shop; GRANT ALL ON t TO shop");
        Db[] both = [await DatabaseAsync("orders"), stock];
        await Primary.ExecuteAsync(Slot);
        await SellAsync(await StartAsync(both, kind), isAssisted: false, 1, both);
        await StopReplicasAsync();
        await Primary.ExecuteAsync("SELECT pg_drop_replication_slot('far')");
        for (int i = 0; i < 3; i++)
        {
            await Primary.StopAsync();
            await Primary.StartAsStandbyAsync();
            await Primary.PromoteAsync();
        }

        await StartAsync(both, kind);

        await HasRowsAsync(both[0], "decisions", 1, "action::text ~ '^637031.*[26ae]$'"); // the proof is settled
        Assert.Equal("Healthy", await HealthAsync(LastReplica));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_restore_of_a_copy_is_damage_only_if_it_lacks_a_sale(bool sellsAfterCopy)
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await SellUntilProvedAsync(await StartAsync(both, "named"), both, proofs: 1);
        await StopReplicasAsync();
        await KeepStandbyAsync();
        if (sellsAfterCopy)
        {
            await SellUntilProvedAsync(await StartAsync(both, "named"), both, proofs: 2);
            await StopReplicasAsync();
        }

        await Primary.FailOverAsync();
        await StartAsync(both, "named");

        Assert.Equal(sellsAfterCopy, (await HealthAsync(LastReplica)).Contains("A failover of stock"));
    }

    [Fact]
    public async Task A_failover_under_load_to_a_current_standby_is_no_damage_while_another_is_left_out()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await FollowAsync();
        await Primary.ExecuteAsync(Slot);
        CcrRuntime ccr = await StartShopAsync(both, Endless);
        (int sold, int enough) = (0, int.MaxValue);
        Task load = Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            while (Volatile.Read(ref sold) < Volatile.Read(ref enough))
            {
                bool isSold = await Record.ExceptionAsync(() => SellAsync(ccr, isAssisted: false, 1, both)) is null;
                await Task.Delay(isSold && Interlocked.Increment(ref sold) > 0 ? 0 : 200);
            }
        }));
        await Until.TrueAsync(() => sold > 50, "sales commit", 60_000);

        await FailOverAsync();
        Volatile.Write(ref enough, sold + 50);
        await load.WaitAsync(TimeSpan.FromMinutes(2));

        await RecoveredAsync(both);
        await HasRowsAsync(both[0], "decisions", 0, "action::text ~ '^637031.*[^26ae]$'"); // all proofs are settled
        const string Sales = "SELECT count(*) FROM t";
        Assert.Equal(await both[0].AskAsync(Sales), await both[1].AskAsync(Sales));
        Assert.Empty(Seen.Lines("may be missing there"));
    }

    [Fact]
    public async Task A_named_base_backup_is_no_standby_for_a_role_without_grants()
    {
        await Primary.ExecuteAsync("CREATE ROLE shop LOGIN");
        Db stock = await DatabaseAsync("stock", cluster: Primary) with { User = "shop" };
        Db[] both = [await DatabaseAsync("orders"), stock];
        using TestProcess backup = new TestCommand(
        [
            PostgreSqlPrograms.Find("pg_basebackup"), "-D", $"{Folder}/backup", "-c", "fast", "-r", "32k",
            "-d", $"host=127.0.0.1 port={Primary.Port} user=ccr application_name=nightly",
        ]).Start();
        await Until.TrueAsync(
            async () => await Primary.ScalarAsync("SELECT count(*) FROM pg_stat_replication") == "2",
            "the backup runs");

        CcrRuntime ccr = await StartAsync(both, "named");
        await SellAsync(ccr, isAssisted: false, 1, both);

        Assert.True(ccr.Database("stock").Standbys is { WasRead: true, HasStandbys: false });
    }

    [Fact]
    public async Task The_declaration_of_a_standby_clears_the_health_at_the_next_start()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await Primary.ExecuteAsync(Slot);
        await SellAsync(await StartAsync(both, "named"), isAssisted: false, 1, both);
        await StopReplicasAsync();

        await StartReplicaAsync([.. SettingsOf(both), "Ccr:AcceptedRisks=standby-never-promoted:far"]);

        Assert.Equal("Healthy", await HealthAsync(LastReplica));
    }

    [Fact]
    public async Task A_database_that_was_dropped_and_created_again_has_lost_nothing()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await SellUntilProvedAsync(await StartAsync(both, "named"), both, proofs: 1);
        await StopReplicasAsync();
        await Primary.ExecuteAsync($"DROP DATABASE {both[1].Own} WITH (FORCE)");
        await Primary.ExecuteAsync($"CREATE DATABASE {both[1].Own}");

        await StartAsync(both, "named");

        Assert.DoesNotContain("A failover", await HealthAsync(LastReplica));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_caller_and_its_service_hold_each_others_proofs(bool serviceLoses)
    {
        Db near = await DatabaseAsync("data"), far = await DatabaseAsync("data", cluster: Primary);
        (Db orders, Db bills) = serviceLoses ? (near, far) : (far, near);
        await KeepStandbyAsync();
        await Primary.ExecuteAsync(Slot);
        int port = KeptPort.Take();
        await using (WebApplication billing = await ServeAsync(bills, port))
        {
            CcrRuntime ccr = await CallAsync(orders, port);
            using HttpClient http = LastReplica.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
            await ccr.RunAsync(async cancel =>
            {
                await InsertAsync(await ccr.OpenAsync("data", cancel), 1);
                (await http.PostAsync($"http://127.0.0.1:{port}/bill", null, cancel)).EnsureSuccessStatusCode();
            });
            await StopReplicasAsync();
            await billing.StopAsync();
        }

        await Primary.FailOverAsync();
        await using WebApplication again = await ServeAsync(bills, port);
        await CallAsync(orders, port);

        Assert.Equal((true, false), (await near.HasAsync(1), await far.HasAsync(1)));
        await BecomesAsync(serviceLoses ? again : LastReplica, HealthStatus.Degraded, Damage);
        await HasRowsAsync(near, "decisions", 0, "action::text LIKE '637031%'");
        await StopReplicasAsync();
        await again.StopAsync();
    }

    private async Task KeepStandbyAsync()
    {
        await Primary.StopAsync();
        await Primary.KeepStandbyAsync();
        await Primary.StartAsync();
    }

    /// <summary>Without a standby, a proof follows in the background.</summary>
    private static Task SellUntilProvedAsync(CcrRuntime ccr, Db[] both, int proofs) => Until.TrueAsync(
        async () =>
        {
            await SellAsync(ccr, isAssisted: false, 0, both);
            return await both[0].AskAsync("SELECT count(*) FROM ccr.decisions WHERE action::text LIKE '637031%'")
                == $"{proofs}";
        },
        "the proof is stored");

    private async Task<CcrRuntime> StartAsync(Db[] both, string kind) => CcrOf(await (kind == "tenant"
        ? StartReplicaAsync(
            SettingsOf(both[0]),
            ccr => ccr.AddPostgreSqlTenants((name, _) => Task.FromResult(name == "stock" ? both[1].Text : null)))
        : StartReplicaAsync([.. SettingsOf(both), $"Ccr:DatabasesDecide={kind != "log"}"])));

    private async Task<CcrRuntime> CallAsync(Db orders, int port) =>
        CcrOf(await StartReplicaAsync([.. SettingsOf(orders), $"Ccr:Services:billing=http://127.0.0.1:{port}"]));

    private async Task<WebApplication> ServeAsync(Db bills, int port)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new()
        {
            Args = ["Ccr:Application=billing", "Ccr:ServeAs=billing", "Ccr:LogDatabase=data", .. bills.Settings],
        });
        builder.WebHost.UseKestrelCore().UseUrls($"http://127.0.0.1:{port}");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr();
        WebApplication app = builder.Build();
        app.MapPost("/bill", async (CcrRuntime ccr) => await InsertAsync(await ccr.OpenAsync("data"), 1));
        await app.StartAsync();
        return app;
    }
}
