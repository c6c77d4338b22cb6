using Ccr.AtomicActions.Contract;
using Etcdserverpb;

namespace Ccr.Clustering.Tests;

/// <summary>What the store in etcd does beyond the contract of all stores, which Runtime/Store checks.</summary>
public sealed class EtcdStoreTests(ITestOutputHelper output) : EtcdTest(output)
{
    [Fact]
    public async Task Repeated_and_late_requests_store_nothing_twice_and_need_no_lease()
    {
        (ClusterSlot tokyo, SpyEtcd spy) = await StartAsync();
        Etcd.Ctl("del", "/ccr/default/lease/tokyo");
        Func<TxnResponse>? late = null;
        spy.LoseBatch(send => send());
        await CommitAsync(tokyo, 1);
        spy.LoseBatch(send => late = send);
        await CommitAsync(tokyo, 2);
        await CommitAsync(tokyo, 3);

        Assert.False((await EventuallyAsync(late!)).Succeeded);
        Assert.Equal(Enumerable.Range(1, 3), await SurvivorsAsync(tokyo));
    }

    [Fact]
    public async Task A_batch_over_the_limits_of_a_request_counts_as_a_whole_or_not_at_all()
    {
        (ClusterSlot tokyo, SpyEtcd spy) = await StartAsync("--max-request-bytes=16384", "--max-txn-ops=8");
        ClusterSlot? deputy = null;
        await CommitAsync(tokyo, Enumerable.Range(1, 1_000));
        await Log.WaitForAsync(806); // EtcdBatchSplit
        spy.LoseBatch(_ => deputy = Fence("tokyo"), after: 2);

        await Assert.ThrowsAsync<LogFailedException>(() => CommitAsync(tokyo, Enumerable.Range(1_001, 1_000)));

        Assert.Equal(Enumerable.Range(1, 1_000), await SurvivorsAsync(deputy!));
    }

    [Theory]
    [InlineData("log/tokyo/0000000000000002.00000000", "", "is damaged")]
    [InlineData("slot/tokyo", """{"Format":2}""", "newer version")]
    public async Task A_slot_that_cannot_be_read_is_reported_and_not_run(string key, string value, string message)
    {
        (ClusterSlot tokyo, _) = await StartAsync();
        await CommitAsync(tokyo, 1);
        await CommitAsync(tokyo, 2);
        tokyo.Dispose();
        Etcd.Ctl("put", $"/ccr/default/{key}", value);

        ClusterStore osaka = Store("osaka");
        await EventuallyAsync(() =>
        {
            Assert.Null(osaka.TryTakeOver("tokyo"));
            return Log.Lines().FirstOrDefault(line => line.Contains(message));
        });
    }

    [Fact]
    public async Task A_loss_is_found_although_the_watched_revision_was_compacted()
    {
        (_, SpyEtcd spy) = await StartAsync();
        spy.BeforeWatch = () =>
        {
            spy.BeforeWatch = null;
            Etcd.Ctl("del", "/ccr/default/lease/tokyo");
            Etcd.Ctl("put", "other", "1");
            Etcd.Ctl("put", "other", "2");
            Etcd.Ctl("compact", $"{spy.Status()!.Header.Revision}");
        };

        ClusterStore osaka = Store("osaka", etcd: spy).Start();

        await Log.WaitForAsync(807); // EtcdWatchCompacted
        await Until.TrueAsync(() => osaka.Abandoned.Contains("tokyo"), "tokyo is abandoned");
    }

    private async Task<(ClusterSlot Slot, SpyEtcd Spy)> StartAsync(params string[] flags)
    {
        await NewEtcd(1, flags).StartAsync();
        SpyEtcd spy = new(Options());
        return (await ClaimAsync(Store("tokyo", etcd: spy)), spy);
    }

    private ClusterSlot Fence(string node)
    {
        Etcd.Ctl("del", $"/ccr/default/lease/{node}");
        return TakeOverAsync(Store("osaka"), node).GetAwaiter().GetResult();
    }
}
