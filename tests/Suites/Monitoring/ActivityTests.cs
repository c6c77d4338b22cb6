using System.Text.Json.Nodes;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Monitoring.Tests;

/// <summary>The data of the plots.</summary>
[Collection(nameof(TransactionFeed))]
public sealed class ActivityTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Nothing_is_recorded_before_the_first_look_or_long_after_the_last()
    {
        using ActivityRecorder recorder = new(isApplication: true, _time);
        Assert.False(TransactionFeed.IsWatched);

        recorder.Read();
        _time.Advance(TimeSpan.FromSeconds(29));
        Assert.True(TransactionFeed.IsWatched);

        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(TransactionFeed.IsWatched);
    }

    [Fact]
    public void A_second_has_its_rates_its_quantiles_and_its_slowest_transaction()
    {
        using ActivityRecorder recorder = new(isApplication: false, _time); // other tests run clients meanwhile
        recorder.Read();
        for (int ms = 1; ms <= 1000; ms++)
        {
            Assert.True(AtomicActionId.TryParse($"tokyo:1.{ms}", out AtomicActionId? id));
            Outcome outcome = ms % 10 == 0 ? Outcome.RolledBack : Outcome.Committed;
            TransactionFeed.Publish(new(id, FeedRole.Root, outcome, ms / 1000.0));
            TransactionFeed.Publish(new(id, FeedRole.Application, outcome, 0));
        }

        _time.Advance(TimeSpan.FromSeconds(1));

        JsonNode activity = recorder.Read(), sample = Assert.Single(activity["samples"]!.AsArray())!;
        Assert.Equal((900.0, 100.0), ((double)sample["committed"]!, (double)sample["failed"]!));
        Assert.InRange((double)sample["p50"]! / 500, 0.95, 1.05);
        Assert.InRange((double)sample["p99"]! / 990, 0.95, 1.05);
        Assert.Equal("tokyo:1.1000", (string?)activity["slowest"]![0]!["id"]);
    }
}
