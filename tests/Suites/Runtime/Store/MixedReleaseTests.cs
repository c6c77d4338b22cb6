using Ccr.Demo;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Replicas of the last release and of this source share a store.</summary>
[Trait("Category", "Long")]
[Needs("git etcd")]
public sealed class MixedReleaseTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData("postgresql")]
    [InlineData("mariadb")]
    [InlineData("etcd")]
    public async Task Each_takes_over_the_slot_of_the_other_and_finishes_its_commit(string store)
    {
        string[] released = await Worker.ReleasedCommandAsync();
        Db orders = await DatabaseAsync("orders", store == "mariadb"), stock = await DatabaseAsync("stock");
        using LocalEtcd? etcd = store == "etcd" ? new(1) : null;
        await (etcd?.StartAsync() ?? Task.CompletedTask);
        string[] settings =
            [.. DefaultsOf(orders, stock), InLog, etcd is null ? "Ccr:LogDatabase=orders" : $"Etcd={etcd.Urls}"];
        Task<Worker> StartAsync(string[] program) => Worker.RunAsync(
            [.. program, .. settings, "Replica=managed"], ("CCR_FAILPOINT", AfterDecision), ("TMPDIR", "/proc/none"));

        await using Worker first = await StartAsync(released), second = await StartAsync(Worker.Command);
        await CrashAsync(first, 1, orders, stock);
        await using Worker third = await StartAsync(released);
        await CrashAsync(second, 2, orders, stock);
    }

    [Fact]
    public async Task A_release_finishes_a_commit_that_is_in_a_reserved_batch()
    {
        const int Rows = 300;
        string[] released = await Worker.ReleasedCommandAsync();
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        await using Worker killed = await StartProcessAsync(settings, failpoint: $"{AfterDecision}@{Rows}");
        await using NpgsqlConnection report = await OldSnapshotTests.HoldSnapshotAsync(orders);
        for (int row = 1; row < Rows; row++)
        {
            await GoesOnAsync(killed, row, orders, stock);
        }

        await Assert.ThrowsAsync<InvalidOperationException>(() => GoesOnAsync(killed, Rows, orders, stock));
        Assert.NotEqual("0", await orders.AskAsync("SELECT count(*) FROM ccr.log WHERE batch = ''"));

        await using Worker next =
            await Worker.RunAsync([.. released, .. settings, "Replica=managed"], ("TMPDIR", "/proc/none"));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(Rows, isThere: true, orders, stock);
    }

    /// <summary>On a busy machine, an attempt can meet a transient error before the decision.</summary>
    private static async Task CrashAsync(Worker worker, int row, params Db[] databases)
    {
        await Assert.ThrowsAsync<InvalidOperationException>(() => GoesOnAsync(worker, row, databases));
        await worker.ExitCodeAsync();
        await RecoveredAsync(databases);
        await AssertEndedAsync(row, isThere: true, databases);
    }
}
