using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>Ccr's own statements in MySQL and MariaDB, under ordinary settings and database names.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "All")]
public sealed class MySqlVariantTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData("Char32")]
    [InlineData("Binary16")]
    public async Task All_features_work_with_any_GuidFormat(string format) => await UseAllAsync(
        With(await DatabaseAsync("orders", isMariaDb: true), $"GuidFormat={format}"));

    [Fact]
    public async Task All_features_work_with_sql_safe_updates()
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true);
        await orders.AskAsync("SET GLOBAL sql_safe_updates = 1");
        try
        {
            await UseAllAsync(orders);
        }
        finally
        {
            await orders.AskAsync("SET GLOBAL sql_safe_updates = 0");
        }
    }

    [Theory]
    [InlineData("orders-db")]
    [InlineData("Bücher.eu 1")]
    public async Task A_change_of_file_rights_does_not_make_a_copy(string name)
    {
        Db orders = await NamedAsync(name), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        Broker down = new() { IsDown = true };
        await SendAsync(await StartReplicaAsync(settings, ccr => ccr.AddOutbox("orders", down)));
        await StopReplicasAsync();
        await using Worker killed = await StartProcessAsync(settings, failpoint: AfterDecision);
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();

        await ChangeFileRightsAsync(orders);
        Broker broker = new();
        IHost host = await StartReplicaAsync(settings, ccr => ccr.AddOutbox("orders", broker));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await broker.HasAsync("sold");
        await BecomesAsync(host, HealthStatus.Healthy);
    }

    /// <summary>Release 0.5.0 identifies such a store by the creation time of its table.</summary>
    [Fact]
    public async Task A_store_with_a_hyphen_keeps_its_released_origin_until_it_is_restored()
    {
        Db orders = await NamedAsync("kept-db");
        MySqlStore sql = new();
        await using MySqlConnection connection = new(orders.Text);
        await connection.OpenAsync();
        await sql.CreateAsync(connection, default);
        string released = await orders.AskAsync(MySqlStore.CreationTimeOf(sql.Slots));
        Assert.Equal(released, await OriginAsync());

        await ChangeFileRightsAsync(orders);
        Assert.Equal(released, await OriginAsync());

        await orders.AskAsync("CREATE TABLE copy LIKE ccr_slots; DROP TABLE ccr_slots; RENAME TABLE copy TO ccr_slots");
        Assert.NotEqual(released, await OriginAsync());

        async Task<string> OriginAsync()
        {
            StoreSession session = await sql.OpenAsync(connection, "0123456789abcdef", isHeartbeat: false, default);
            return (await Sql.RowsAsync(connection, session.OriginQuery, sql.Facts.ReadWithValue, default))[0].Value;
        }
    }

    private static Task SendAsync(IHost host) => CcrOf(host).RunAsync(
        async cancel => await CcrOf(host).Outbox.SendAsync("out", "sold"u8.ToArray(), key: "k", cancel));

    /// <summary>Kubernetes does this for fsGroup. MariaDB reports a file's change time as the creation time.</summary>
    private static async Task ChangeFileRightsAsync(Db database)
    {
        string second = await database.AskAsync("SELECT UNIX_TIMESTAMP()");
        await Until.TrueAsync(
            async () => await database.AskAsync($"SELECT UNIX_TIMESTAMP() > {second} + 1") == "1", "a later second");
        await TestProcess.RunAsync("chmod", "-R", "g+rX", await database.AskAsync("SELECT @@datadir"));
        await database.AskAsync("FLUSH TABLES"); // as a restart does
    }

    private async Task<Db> NamedAsync(string name)
    {
        Db plain = await DatabaseAsync("orders", isMariaDb: true);
        await plain.AskAsync($"CREATE DATABASE `{name}`; CREATE TABLE `{name}`.t (id int)");
        return plain with { Own = name, AskAsync = sql => MariaDb.ScalarAsync(sql, name) };
    }

    private async Task UseAllAsync(Db orders)
    {
        Db stock = await DatabaseAsync("stock");
        await using Worker killed =
            await StartProcessAsync([.. SettingsOf(orders, stock), InLog], failpoint: AfterDecision);
        Broker broker = new();
        IHost host = await StartReplicaAsync(
            SettingsOf(orders, stock), ccr => ccr.AddInbox("orders").AddOutbox("orders", broker));
        CcrRuntime ccr = CcrOf(host);
        await WarmUpAsync(ccr, orders, stock);

        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();
        await RecoveredAsync(orders, stock);
        await ccr.RunAsync(async cancel => Assert.True(await ccr.Inbox.TryAddAsync("shop", "first", cancel)));
        await SendAsync(host);

        await AssertEndedAsync(1, isThere: true, orders, stock);
        await broker.HasAsync("sold");
        await Until.TrueAsync(async () => await orders.AskAsync("SELECT 1 FROM ccr_outbox") == "", "it is deleted");
        Assert.True(await ccr.ReadAsync(["orders", "stock"], _ => Task.FromResult(true)));
        await BecomesAsync(host, HealthStatus.Healthy);
    }
}
