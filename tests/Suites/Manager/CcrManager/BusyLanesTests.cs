using Ccr.CcrManager.Lanes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>A connection that says more than its lanes can take is slowed down, and loses nothing.</summary>
public sealed class BusyLanesTests
{
    private const string Server = "tokyo.files";

    [Fact]
    public async Task AServerThatConfirmsFiftyThousandBranchesAtOnceKeepsItsSession()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo", options => options.Lanes = 1);
        await using var server = await manager.ServerAsync(Server);
        LaneHost lane = manager.Service.Runtime!.Lanes[0];
        TaskCompletionSource<int> waited = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Until.TrueAsync(() => TryBlockAsync(lane, waited), "the lane is blocked");

        AeTitle tokyo = AeTitle.Of(NodeName.Parse("tokyo"));
        for (ulong number = 1; number <= 50_000; number++)
        {
            Suffix suffix = Suffix.OfCounter(1, number);
            server.Say(new Done(Server, new(tokyo, suffix), new(tokyo, suffix), DoneOutcome.Committed, ""));
        }

        server.Say(new AskOutcome(7, new(tokyo, Suffix.OfCounter(1, 60_000))));

        Assert.Equal(7, (await server.UntilAsync<OutcomeIs>()).Reference);
        Assert.InRange(await waited.Task, ManagerLimits.SessionInputsMax - 10, ManagerLimits.SessionInputsMax + 10);
    }

    [Theory]
    [InlineData(4, 1_000)]
    [InlineData(1_000, 40)]
    public void AConnectionGoesOnWhenHalfOfItsShareIsFree(int inputsMax, int octetsMax)
    {
        Inflow inflow = new(inputsMax, octetsMax);
        Assert.All([inflow.Take(10), inflow.Take(10), inflow.Take(10)], Assert.Null);
        Task room = inflow.Take(10)!;

        inflow.Release(10);
        Assert.False(room.IsCompleted);
        inflow.Release(10);
        Assert.True(room.IsCompleted);
    }

    /// <summary>False if another thread runs the lane. That may be the session's reader, which must go on.</summary>
    private static Task<bool> TryBlockAsync(LaneHost lane, TaskCompletionSource<int> waited)
    {
        TaskCompletionSource<bool> blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Task.Run(() =>
        {
            int own = Environment.CurrentManagedThreadId;
            lane.Post(new LaneJob(_ =>
            {
                bool isOwn = Environment.CurrentManagedThreadId == own;
                blocked.SetResult(isOwn);
                if (isOwn)
                {
                    SpinWait.SpinUntil(() => lane.Waiting >= ManagerLimits.SessionInputsMax, TimeSpan.FromMinutes(1));
                    waited.SetResult(lane.Waiting);
                }
            }));
        });
        return blocked.Task;
    }
}
