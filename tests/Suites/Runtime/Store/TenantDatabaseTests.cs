using System.Transactions;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Databases that the program registers at run time, and drops when a tenant leaves.</summary>
[Trait("Category", "Long")]
public sealed class TenantDatabaseTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const int DatabaseRemoved = 1103, StoppedBeforeRecovery = 1202;

    [Fact]
    public async Task A_dropped_database_is_forgotten_and_registered_again_when_it_is_back()
    {
        Db orders = await DatabaseAsync("orders"), tenant = await DatabaseAsync("tenant");
        IHost host = await StartReplicaAsync(SettingsOf(orders));
        XaDatabase added = XaDatabase.PostgreSql(tenant.Name, With(tenant, "Pooling=false").Text);
        await SellAsync(host, added, 1);
        await AssertEndedAsync(1, isThere: true, orders, tenant);

        await orders.AskAsync($"DROP DATABASE {tenant.Own} WITH (FORCE)");

        await Until.TrueAsync(async () => await HealthAsync(host) == "Healthy"
            && Seen.Values(DatabaseRemoved, "Sentence").Length == 1, "it is forgotten", 60_000);
        await orders.AskAsync($"CREATE DATABASE {tenant.Own}");
        await tenant.AskAsync("CREATE TABLE t (id int)");
        await SellAsync(host, added, 2);
        await AssertEndedAsync(2, isThere: true, orders, tenant);
        Assert.Contains("tenant=", await orders.AskAsync("SELECT resources FROM ccr.slots"));
        await orders.AskAsync($"DROP DATABASE {tenant.Own} WITH (FORCE)");
        await host.StopAsync();
        Assert.Empty(Seen.Values(StoppedBeforeRecovery, "Left"));
    }

    [Fact]
    public async Task A_database_that_is_only_unreachable_or_renamed_stays()
    {
        Db orders = await DatabaseAsync("orders"), tenant = await DatabaseAsync("tenant");
        IHost host = await StartReplicaAsync(SettingsOf(orders));
        XaDatabase added = XaDatabase.PostgreSql(tenant.Name, With(tenant, "Pooling=false").Text);
        await SellAsync(host, added, 1);
        await AssertEndedAsync(1, isThere: true, orders, tenant);

        tenant.Gate.Shut();
        Assert.StartsWith("Degraded", await HealthAsync(host));
        await orders.AskAsync($"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{tenant.Own}'");
        await orders.AskAsync($"ALTER DATABASE {tenant.Own} RENAME TO {tenant.Own}_old");
        tenant.Gate.Open();
        Assert.StartsWith("Degraded", await HealthAsync(host));

        await host.StopAsync();
        Assert.Empty(Seen.Values(DatabaseRemoved, "Sentence"));
    }

    private static async Task SellAsync(IHost host, XaDatabase tenant, int row)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        await InsertAsync(await CcrOf(host).OpenAsync("orders"), row);
        await InsertAsync(await tenant.OpenAsync(), row);
        scope.Complete();
    }
}
