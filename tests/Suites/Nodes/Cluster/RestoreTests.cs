using Ccr.AtomicActions.Contract;
using Etcdserverpb;

namespace Ccr.Clustering.Tests;

/// <summary>An etcd that was restored from a snapshot is an old copy (SEM-6).</summary>
[Trait("Category", "Long")]
public sealed class RestoreTests(ITestOutputHelper output) : EtcdTest(output)
{
    private string Snapshot => Path.Combine(Etcd.Folder, "snapshot");

    [Fact]
    public async Task A_process_that_has_seen_nothing_uses_no_log_until_an_operator_accepts_it()
    {
        ClusterSlot tokyo = await CommitAroundSnapshotAsync(isRunning: false);
        UInt128 register = ClusterRegister.Claim(Store("witness").Cluster, 7, "tokyo").History;
        Etcd.Restore(Snapshot);
        await Etcd.StartAsync();

        ClusterStore osaka = Store("osaka").Start();
        await Until.TrueAsync(() => osaka.Abandoned.Contains("tokyo"), "the restored lease expires");
        Assert.Null(osaka.TryTakeOver("tokyo"));
        await Log.WaitForAsync(802); // EtcdIsOldCopy
        await LoggedAsync("ccrctl cluster accept tokyo");
        Assert.Contains("old copy", Assert.Throws<IOException>(Store("tokyo").TryClaimName).Message);
        Assert.NotEqual(register, ClusterRegister.Claim(osaka.Cluster, 7, null).History);
        await CtlUntilAsync("tokyo.*old-copy", "cluster", "--cluster", Etcd.Urls);

        await CtlUntilAsync("is accepted", "cluster", "accept", "tokyo", "--cluster", Etcd.Urls, "--yes", "--i-know");
        ClusterSlot deputy = await TakeOverAsync(osaka, "tokyo");
        Assert.Equal([1], DecisionsOf(deputy));
        Assert.True(deputy.Record.Epoch > tokyo.Record.Epoch + 1_000);
    }

    [Fact]
    public async Task A_running_owner_writes_its_log_and_its_state_again()
    {
        ClusterSlot tokyo = await CommitAroundSnapshotAsync(isRunning: true);
        tokyo.Write("held", "new"u8);
        string origin = tokyo.Record.Origin;
        Etcd.Restore(Snapshot);
        await Etcd.StartAsync();

        await Until.TrueAsync(() => tokyo.Record.Origin != origin, "the log is whole again");
        await CommitAsync(tokyo, 3);

        Assert.Equal(Enumerable.Range(1, 3), await SurvivorsAsync(tokyo));
        Assert.Equal("new"u8.ToArray(), Store("reader").Cluster.ReadSlot("tokyo").State["held"]);
    }

    [Fact]
    public async Task A_takeover_that_the_restore_has_lost_still_fences()
    {
        ClusterSlot paused = await CommitAroundSnapshotAsync(isRunning: false);
        ClusterSlot deputy = await TakeOverAsync(Store("osaka").Start(), "tokyo");
        Etcd.Restore(Snapshot);
        await Etcd.StartAsync();
        await CommitAsync(deputy, 3);

        await Assert.ThrowsAsync<LogFailedException>(() => CommitAsync(paused, 4));

        Assert.Equal(Enumerable.Range(1, 3), await SurvivorsAsync(deputy));
    }

    [Fact]
    public async Task A_log_that_lacks_the_last_start_of_its_node_is_not_moved_out()
    {
        await NewEtcd().StartAsync();
        ClusterSlot tokyo = await ClaimAsync(Store("tokyo"));
        tokyo.Dispose();
        tokyo.Layout.Prepare();
        new MemberFile("tokyo", tokyo.Record.Log, tokyo.Record.Epoch + 1, Options()).Write(tokyo.Layout);

        await CtlUntilAsync("etcd is an old copy", "--data", tokyo.Layout.Root, "cluster", "leave");

        Assert.Empty(Directory.GetFiles(tokyo.Layout.LogDirectory));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_recognizes_a_restore_after_the_counters_of_etcd_have_caught_up(bool alsoRevision)
    {
        await NewEtcd().StartAsync();
        ClusterSlot tokyo = await ClaimAsync(StoreOnDisk("tokyo"));
        Etcd.Ctl("snapshot", "save", Snapshot);
        await CommitAsync(tokyo, 1);
        Etcd.Restore(Snapshot);
        await Etcd.StartAsync();
        ClusterConnection other = Store("other").Cluster;
        await RepeatAsync(other, Ops.Delete("absent"), 50);
        await RepeatAsync(other, Ops.Put("other", ""), alsoRevision ? 50 : 0);

        ClusterStore again = StoreOnDisk("tokyo");
        string refusal = await EventuallyAsync(() =>
        {
            try
            {
                return again.TryClaimName() is null ? null : "It has started on the old log.";
            }
            catch (IOException e) when (e is not EtcdException)
            {
                return e.Message;
            }
        });

        Assert.Contains("old copy", refusal);
    }

    [Fact]
    public async Task The_logins_before_a_snapshot_count_against_those_after_its_restore()
    {
        await NewEtcd().StartAsync();
        ClusterStore store = Store("tokyo");
        string origin = (await ClaimAsync(store)).Record.Origin;
        await RepeatAsync(store.Cluster, Ops.Delete("absent"), 200);
        Assert.Equal(origin, await EventuallyAsync(() => store.Cluster.Verify()));
        Etcd.Ctl("snapshot", "save", Snapshot);
        Etcd.Restore(Snapshot);
        await Etcd.StartAsync();

        ClusterConnection osaka = Store("osaka").Cluster;
        await RepeatAsync(osaka, Ops.Delete("absent"), 50);

        Assert.NotEqual(origin, await EventuallyAsync(() => osaka.Verify()));
    }

    /// <summary>As a login does, the deletion of an absent key raises Raft's index and not the revision.</summary>
    private static async Task RepeatAsync(ClusterConnection cluster, RequestOp request, int times)
    {
        for (int sent = 0; sent < times; sent++)
        {
            await EventuallyAsync(() => cluster.Txn([], [request]));
        }
    }

    private async Task<ClusterSlot> CommitAroundSnapshotAsync(bool isRunning)
    {
        await NewEtcd().StartAsync();
        ClusterSlot tokyo = await ClaimAsync(isRunning ? Store("tokyo").Start() : Store("tokyo"));
        await CommitAsync(tokyo, 1);
        Etcd.Ctl("snapshot", "save", Snapshot);
        await CommitAsync(tokyo, 2);
        return tokyo;
    }
}
