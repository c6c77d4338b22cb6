using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Tests;

public sealed class CoreLaneTests
{
    [Fact]
    public void AnAgeIsAsOfNowAndNotOfTheLastInput()
    {
        FakeTimeProvider time = new();
        CoreLane lane = CoreLane.Make(new CcrManagerOptions(), 0, 1, time);
        NodeName tokyo = NodeName.Parse("tokyo");
        AtomicActionId action = new(AeTitle.Of(tokyo), Suffix.OfCounter(1, 1));
        lane.Step(new Restarted(new ManagerIdentity(tokyo, new LogIdentity(1), 1), [], []), []);
        lane.Step(new TransOpenReceived(new SessionId(1), new TransOpen(1, [], 0), action), []);
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(5_000, Assert.Single(lane.Describe(null, held: false)).AgeMs);
        Assert.Equal(1, lane.Unfinished);
    }
}
