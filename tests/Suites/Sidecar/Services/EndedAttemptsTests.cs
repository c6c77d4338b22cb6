namespace Ccr.Sidecar.Tests.Services;

/// <summary>The outcomes that the sidecar remembers for late work are limited in number and in age.</summary>
public sealed class EndedAttemptsTests
{
    private readonly Task<ControlReply> _committed = Task.FromResult(new ControlReply(ControlReply.Committed));
    private readonly Clock _clock = new();

    [Fact]
    public void The_oldest_token_makes_room()
    {
        EndedAttempts ended = new(_clock);
        for (int i = 0; i <= SidecarLimits.EndedTokens; i++)
        {
            ended.Add($"{i}", _committed);
        }

        Assert.Equal((false, true), (ended.Find("0") is not null, ended.Find("1") is not null));
    }

    [Fact]
    public void A_token_expires()
    {
        EndedAttempts ended = new(_clock);
        ended.Add("old", _committed);
        _clock.Now = SidecarLimits.EndedToken;
        ended.Add("new", _committed);

        _clock.Now += TimeSpan.FromSeconds(1);

        Assert.Equal((false, true), (ended.Find("old") is not null, ended.Find("new") is not null));
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Now { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;
    }
}
