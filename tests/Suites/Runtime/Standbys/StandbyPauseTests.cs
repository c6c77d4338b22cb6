using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests.Standbys;

public sealed class StandbyPauseTests
{
    [Fact]
    public async Task A_wait_pauses_only_after_five_milliseconds()
    {
        FakeTimeProvider time = new();
        LateStandby sql = new(time);
        StandbyWatch watch = new("stock", sql, () => RiskList.None, time);

        Replication result = await watch.AwaitAsync(new(() => null, null!), LateStandby.Senders, shares: true, default);

        Assert.True(result.IsComplete);
        Assert.Equal([0, 0, 0, 0, 0, 1, 1], sql.Pauses);
    }

    /// <summary>Each reading takes a millisecond, and the seventh shows the write.</summary>
    private sealed class LateStandby(FakeTimeProvider time) : StandbySql
    {
        public const string Senders = "life/f/standby";

        public List<int> Pauses { get; } = [];

        public override string HowToGrant => "";

        public override Task<string> SendersAsync(StandbyQuery query) => Task.FromResult(Senders);

        public override Task<ServerTimeline> TimelineAsync(StandbyQuery query) =>
            Task.FromResult(new ServerTimeline("life", "system", 1, 0));

        public override Task<StandbyReading> ReadAsync(
            StandbyQuery query, int pauseMs, bool hasPositions, Func<Receiver, bool> isIgnored)
        {
            Pauses.Add(pauseMs);
            time.Advance(TimeSpan.FromMilliseconds(1));
            return Task.FromResult(
                new StandbyReading(Senders, 7, [new("1", "replica", "", ReceiverKind.Asynchronous, Pauses.Count)]));
        }
    }
}
