using Ccr.Resources.Databases;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A version removes "audit", which has the store. So that version keeps its log in "orders".</summary>
[Trait("Category", "Long")]
public sealed class RemovedStoreTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    public async Task A_rolling_deployment_needs_nobody_and_raises_no_alarm()
    {
        (Db audit, Db orders, Db stock) = await ThreeDatabasesAsync(isMariaDb: false);
        IHost old = await StartReplicaAsync(DefaultsOf(audit, orders, stock));
        await WriteAsync(CcrOf(old), 1, audit, orders, stock);
        await using Worker next = await StartProcessAsync(DefaultsOf(orders, stock));
        await GoesOnAsync(next, 2, orders, stock);
        await WriteAsync(CcrOf(old), 3, orders, stock);
        Assert.Equal("Healthy", await HealthAsync(old));

        await StopReplicasAsync();

        Assert.Equal("free", await StatusAsync(audit));
        Assert.Equal("Healthy", await HealthAsync(await StartReplicaAsync(DefaultsOf(orders, stock))));
        await RecoveredAsync(audit, orders, stock);
        foreach (int row in (int[])[1, 2, 3])
        {
            await AssertEndedAsync(row, isThere: true, orders, stock);
        }
    }

    /// <summary>Such a slot can have a decision that only a service needs.</summary>
    [Fact]
    public async Task A_slot_without_a_prepared_branch_is_taken_over_under_a_tag_of_its_own()
    {
        (Db audit, Db orders, Db stock) = await ThreeDatabasesAsync(isMariaDb: false);
        await using Worker old = await StartProcessAsync(DefaultsOf(audit, orders, stock));
        await using Worker next = await StartProcessAsync(DefaultsOf(orders, stock));
        await Task.WhenAll(old.KillAsync(), next.KillAsync());

        await StartReplicaAsync(DefaultsOf(audit, orders, stock));

        await Until.TrueAsync(async () => await StatusAsync(orders) == "free", "the slot is free", 60_000);
        const string Owners = "SELECT string_agg(owner, ' ') FROM ccr.slots";
        Assert.DoesNotContain(await orders.AskAsync(Owners), await audit.AskAsync(Owners));
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task The_old_version_recovers_a_killed_replica_of_the_new_one(bool isMariaDb, bool isDecided)
    {
        (Db audit, Db orders, Db stock) = await ThreeDatabasesAsync(isMariaDb);
        await KillAsync(SettingsOf(orders, stock), isDecided, orders, stock);

        IHost old = await StartReplicaAsync(SettingsOf(audit, orders, stock));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isDecided, orders, stock);
        await WriteAsync(CcrOf(old), 2, orders, stock);
        await Until.TrueAsync(async () => await StatusAsync(orders) == "free", "the slot is free", 60_000);
        await BecomesAsync(old, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_killed_replica_of_the_old_version_waits_for_its_store_and_never_for_a_copy_of_it()
    {
        (Db audit, Db orders, Db stock) = await ThreeDatabasesAsync(isMariaDb: false);
        await KillAsync(SettingsOf(audit, orders, stock), isDecided: true, orders, stock);
        IHost next = await StartReplicaAsync(DefaultsOf(orders, stock));
        await BecomesAsync(next, HealthStatus.Degraded, "whose log is not in the store");
        await audit.AskAsync($"UPDATE ccr.slots SET origin = '{SlotRow.OldCopy}'");

        IHost advised = await StartReplicaAsync(SettingsOf(orders, stock, audit));

        await BecomesAsync(advised, HealthStatus.Degraded, "shop-r1 is not recovered");
        Assert.True(await orders.HasPreparedAsync() && await stock.HasPreparedAsync());
        await audit.AskAsync($"UPDATE ccr.slots SET origin = '{SlotRow.Accepted}'");
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await BecomesAsync(next, HealthStatus.Healthy);
        await BecomesAsync(advised, HealthStatus.Healthy);
    }

    private static Task<string> StatusAsync(Db store) =>
        store.AskAsync($"SELECT status FROM {StoreTest.Slots(store)} WHERE node = 'shop-r1'");

    private static async Task KillAsync(string[] settings, bool isDecided, params Db[] written)
    {
        await using Worker killed =
            await StartProcessAsync([.. settings, InLog], failpoint: isDecided ? AfterDecision : BeforeDecision);
        killed.Write(1, written);
        await killed.ExitCodeAsync();
        await PreparedAsync(written);
    }

    private async Task<(Db Audit, Db Orders, Db Stock)> ThreeDatabasesAsync(bool isMariaDb) =>
        (await DatabaseAsync("audit"), await DatabaseAsync("orders", isMariaDb), await DatabaseAsync("stock"));
}
