namespace Ccr.Os.Tests;

/// <summary>Names as Windows has them: the rules are the same wherever they are asked.</summary>
public sealed class FileNameTests
{
    [Theory]
    [InlineData("CON")]
    [InlineData("nul.txt")]
    [InlineData("Lpt1")]
    [InlineData("com\u00b2.log")]
    [InlineData("aux .txt")]
    [InlineData("a:b")]
    [InlineData("a\\b")]
    [InlineData("what?")]
    [InlineData("a.")]
    [InlineData("CCR-0A~1")]
    [InlineData("accoun~2.txt")]
    [InlineData("a ")]
    public void What_Windows_takes_for_something_else_is_refused(string name) =>
        Assert.NotNull(FileName.ObjectionOnWindows(name));

    [Theory]
    [InlineData("console")]
    [InlineData("com10")]
    [InlineData("COM")]
    [InlineData("notes.txt~")]
    [InlineData("accounts~2.txt")]
    [InlineData("a.nul")]
    [InlineData(".hidden")]
    [InlineData("\u00e4 b.txt")]
    public void Other_names_are_allowed(string name) => Assert.Null(FileName.ObjectionOnWindows(name));

    [Fact]
    public void Linux_allows_them_all_and_tells_capitals_apart()
    {
        Assert.Equal(OperatingSystem.IsWindows(), FileName.Objection("NUL") is not null);
        Assert.Equal(OperatingSystem.IsWindows(), FileName.Comparer.Equals("a", "A"));
    }
}
