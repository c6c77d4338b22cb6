namespace Ccr.Protocol.Tests;

/// <summary>Text of others in a line for people.</summary>
public sealed class PrintableTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("orders, 100 %", "orders, 100 %")]
    [InlineData("Zürich 東京 😀 👨‍👩‍👧", "Zürich 東京 😀 👨‍👩‍👧")]
    [InlineData("\u001b]0;title\u0007", @"\u001B]0;title\u0007")]
    [InlineData("a\r\nb\tc\u007f\u0085\u009b", @"a\u000D\u000Ab\u0009c\u007F\u0085\u009B")]
    [InlineData("\u202egnp.exe\u2066\u2028\ufeff", @"\u202Egnp.exe\u2066\u2028\uFEFF")]
    public void What_steers_a_terminal_is_written_as_its_number(string text, string shown) =>
        Assert.Equal(shown, Printable.Of(text));

    [Fact]
    public void Half_a_character_is_written_as_its_number()
    {
        Assert.Equal(@"a\uD83D", Printable.Of("a\ud83d"));
        Assert.Equal(@"\uDE00a", Printable.Of("\ude00a"));
    }

    [Fact]
    public void Lines_and_tabs_may_stay() =>
        Assert.Equal("a\nb\tc\n\\u001B", Printable.Lines("a\r\nb\tc\n\u001b"));
}
