using System.Data.Common;
using Ccr.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Ccr.Runtime.Tests;

/// <summary>The start of a program that keeps its log in a database.</summary>
public sealed class ReplicaStartTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_call_chooses_the_store_and_a_clean_stop_frees_the_slot(bool isMariaDb)
    {
        Db orders = With(await DatabaseAsync("orders", isMariaDb), "Application Name=till");
        Db stock = await DatabaseAsync("stock");
        CcrRuntime ccr = await CcrRuntime.StartAsync(setup =>
            (isMariaDb ? setup.AddMariaDb("orders", orders.Text) : setup.AddPostgreSql("orders", orders.Text))
            .AddPostgreSql("stock", stock.Text).UseName("shop").UseLoggerFactory(Seen)
            .UseLogInDatabase("Orders").DecideInLog());
        string directory = ccr.NodeFolder;
        await using (ccr)
        {
            Assert.Equal("manager", await WriteAsync(ccr, 1, orders, stock));
            Assert.False(Directory.Exists(Path.Combine(directory, "log")));
        }

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Single(Seen.Lines("kept in the database orders, because UseLogInDatabase names it"));
        Assert.False(Directory.Exists(directory));
        Assert.Equal(
            "shop-r1 free", await orders.AskAsync($"SELECT concat(node, ' ', status) FROM {StoreTest.Slots(orders)}"));
        string state = SlotState(await orders.AskAsync($"SELECT state FROM {StoreTest.Slots(orders)}"));
        Assert.Contains("stock", state);
        Assert.DoesNotContain("Username", state);
    }

    [Theory]
    [InlineData("Ccr:LogFolder=/var/lib/shop", "remove one")]
    [InlineData("Ccr:LogDatabase=order", "there is no database 'order'")]
    public async Task What_cannot_work_with_the_store_is_rejected(string setting, string words)
    {
        string[] settings =
            ["Ccr:LogDatabase=orders", "Ccr:Databases:orders:Kind=postgresql", "ConnectionStrings:orders=Host=/none"];

        OptionsValidationException rejected = await Assert.ThrowsAsync<OptionsValidationException>(
            () => CcrRuntime.StartAsync(ccr => ccr.UseConfiguration(Configuration([.. settings, setting]))));

        Assert.Contains(words, rejected.Message);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_role_without_rights_is_told_the_grants_that_are_enough()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync($"CREATE USER {orders.Own} IN ROLE pg_read_all_stats");
        Db limited = orders with { User = orders.Own };
        Task<CcrRuntime> StartAsync(Db database) => CcrRuntime.StartAsync(
            ccr => ccr.UseConfiguration(Configuration(SettingsOf(database))).UseLoggerFactory(Seen));

        string missing = (await Assert.ThrowsAsync<IOException>(() => StartAsync(limited))).Message;
        Assert.Contains("may not create", missing);
        Assert.Contains("ccrctl sql", missing);
        await (await StartAsync(orders)).DisposeAsync();
        string denied = (await Assert.ThrowsAsync<IOException>(() => StartAsync(limited))).Message;
        await orders.AskAsync(denied[denied.IndexOf("GRANT", StringComparison.Ordinal)..]);

        await using CcrRuntime ccr = await StartAsync(limited);
        await WriteAsync(ccr, 1, limited);
        Assert.True(await orders.HasAsync(1));
    }

    [Fact]
    public async Task While_the_store_is_down_the_program_starts_and_is_unhealthy()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        orders.Gate.Shut();

        IHost host = await StartReplicaAsync(SettingsOf(orders, stock));

        Assert.StartsWith("Unhealthy The log store in the database orders does not answer", await HealthAsync(host));
        await WriteAsync(CcrOf(host), 1, stock);
        CcrManagerLostException down =
            await Assert.ThrowsAsync<CcrManagerLostException>(() => WriteAsync(CcrOf(host), 2, orders, stock));
        Assert.Contains("The log store in the database orders", down.Message);
        orders.Gate.Open();
        await BecomesAsync(host, HealthStatus.Healthy);
        await WriteAsync(CcrOf(host), 2, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        orders.Gate.Shut(); // nor does the stop wait for it
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task When_all_replicas_are_lost_the_next_one_recovers_before_its_start_returns()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker lost =
            await StartProcessAsync([.. SettingsOf(orders, stock), InLog], failpoint: AfterDecision);
        Assert.Equal("", lost.NodeFolder);
        lost.Write(1, orders, stock);
        await lost.ExitCodeAsync();
        await PreparedAsync(orders, stock);
        await Until.TrueAsync(
            async () => await orders.AskAsync($"SELECT pid FROM pg_stat_activity WHERE datname = '{orders.Own}' "
                + "AND application_name LIKE 'ccr-manager%'") == "",
            "the server has ended its sessions");

        IHost next = await StartReplicaAsync(DefaultsOf(orders, stock));

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal("Healthy", await HealthAsync(next));
        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM ccr.slots"));
    }

    /// <summary>Npgsql loads the database's types when a data source is first opened.</summary>
    [Fact]
    public async Task A_type_that_a_migration_adds_after_the_start_is_known()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(DefaultsOf(orders)));
        await orders.AskAsync("CREATE TYPE mood AS ENUM ('good')");

        await using DbCommand query = ccr.Database("orders").Source.CreateCommand("SELECT 'good'::mood");

        Assert.Equal("good", await query.ExecuteScalarAsync());
    }

    private static string SlotState(string text) => string.Join(' ', text.Split(' ').Select(pair =>
        System.Text.Encoding.UTF8.GetString(Convert.FromBase64String(Uri.UnescapeDataString(pair.Split('=')[1])))));
}
