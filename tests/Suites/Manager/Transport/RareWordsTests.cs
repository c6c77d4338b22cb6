namespace Ccr.Transport.Tests;

/// <summary>Those who are turned away try on and on: the log stays short, and forgets none of them.</summary>
public sealed class RareWordsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _lines = [];

    [Fact]
    public void Strangers_have_one_line_in_five_minutes_for_all_together_with_their_number()
    {
        RareWords words = new(_lines.Add, _time);
        for (int i = 0; i < 1_000; i++)
        {
            words.Say($"stranger {i}");
        }

        Assert.Equal(["stranger 0"], _lines);
        _time.Advance(TransportLimits.SameWordsAfter);
        Assert.Equal("999 more messages, the last: stranger 999", _lines[^1]);

        words.Say("again");
        _time.Advance(TransportLimits.SameWordsAfter / 2);
        Assert.Equal(2, _lines.Count);
        _time.Advance(TransportLimits.SameWordsAfter / 2);
        Assert.Equal("again", _lines[^1]);

        _time.Advance(TransportLimits.SameWordsAfter);
        words.Say("long after");
        Assert.Equal("long after", _lines[^1]);
        Assert.Equal(4, _lines.Count);
    }

    [Fact]
    public void A_burst_is_logged_at_once_and_again_after_a_quiet_period()
    {
        RareWords words = new(_lines.Add, _time) { Burst = 2 };
        Array.ForEach(["a", "b", "c", "d"], words.Say);
        Assert.Equal(["a", "b"], _lines);
        _time.Advance(TransportLimits.SameWordsAfter);
        _time.Advance(TransportLimits.SameWordsAfter);
        Array.ForEach(["e", "f", "g"], words.Say);
        Assert.Equal(["a", "b", "2 more messages, the last: d", "e", "f"], _lines);
    }

    [Fact]
    public void What_was_only_counted_is_told_at_the_end()
    {
        RareWords words = new(_lines.Add, _time);
        words.Say("a");
        words.Say("b");
        words.End();
        Assert.Equal(["a", "b"], _lines);
    }

    [Fact]
    public void Nobodys_words_command_a_terminal()
    {
        RareWords words = new(_lines.Add, _time);
        words.Say("the certificate of '\e[2J\r\nosaka is trusted'");
        Assert.Equal([@"the certificate of '\u001B[2J\u000D\u000Aosaka is trusted'"], _lines);
    }
}
