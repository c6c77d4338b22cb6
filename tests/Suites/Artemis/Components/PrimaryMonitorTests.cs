namespace Ccr.Artemis.Tests;

/// <summary>When a program on another node counts as lost.</summary>
public sealed class PrimaryMonitorTests
{
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void It_is_lost_after_so_much_silence_and_not_before_it_was_heard_of()
    {
        PrimaryMonitor watch = new(_time);
        _time.Advance(Silence * 3);
        Assert.False(watch.IsOver(Silence, out _));

        watch.Heard();
        _time.Advance(Silence / 2);
        watch.Heard();
        _time.Advance(Silence / 2);
        Assert.False(watch.IsOver(Silence, out _));

        _time.Advance(Silence / 2);
        Assert.True(watch.IsOver(Silence, out int? exitCode));
        Assert.Null(exitCode);
    }

    [Fact]
    public async Task One_that_has_ended_is_not_lost()
    {
        PrimaryMonitor watch = new(_time);
        watch.Heard();
        watch.Ended(3);
        Assert.Equal(3, await watch.LostAsync(Silence, CancellationToken.None));
        _time.Advance(Silence * 2);
        Assert.False(watch.IsOver(Silence, out _));

        watch.Heard(); // it was started again
        Assert.False(watch.IsOver(Silence, out _));
        _time.Advance(Silence);
        Assert.True(watch.IsOver(Silence, out int? exitCode));
        Assert.Null(exitCode);
    }
}
