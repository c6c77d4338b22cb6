using System.Collections.Concurrent;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>Nothing leaves the application that a failover to an asynchronous standby could contradict.</summary>
[Trait("Category", "Long")]
public sealed class StandbyCompensationTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    [Fact]
    public async Task A_call_waits_for_its_message_and_a_refund_for_its_marker()
    {
        Db orders = await DatabaseAsync("orders", cluster: Primary);
        await FollowAsync();
        ConcurrentQueue<string> seen = [];
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            DefaultsOf(orders),
            ccr => ccr.AddOutbox("orders").AddHandler("refunds", (_, _, _) => NoteAsync("refund"))));
        ccr.Database("orders").Standbys!.Patience = Endless;
        await ChargeAsync(() => Task.CompletedTask, commits: true);
        TaskCompletionSource called = new(), held = new();

        Task sale = await HoldAsync(() => ChargeAsync(
            async () =>
            {
                called.SetResult();
                await held.Task;
            },
            commits: false));
        Assert.False(called.Task.IsCompleted);
        Link.Heal();
        await called.Task;

        Task refund = await HoldAsync(async () =>
        {
            held.SetResult();
            await Until.TrueAsync(() => !seen.IsEmpty, "the refund runs", 60_000);
        });
        await HasRowsAsync(orders, "outbox_jobs", 1, "claims = 1");
        await Task.Delay(300);
        Assert.Empty(seen);
        Link.Heal();
        await Task.WhenAll(sale, refund);

        Task NoteAsync(string what) => Task.Run(() => seen.Enqueue(what));

        Task ChargeAsync(Func<Task> call, bool commits) => ccr.RunAsync(
            async cancel =>
            {
                await ccr.Outbox.CallWithCompensationAsync("refunds", default, (_, _) => call(), cancel);
                return commits;
            },
            commitIf: result => result);
    }
}
