using Ccr.Protocol.Messages;

namespace Ccr.Conformance.Messages;

/// <summary>Released programs compare with these phrases, so rewording one would break them.</summary>
public sealed class WirePhrasesTests
{
    [Theory]
    [InlineData("is no kind of database", WirePhrases.UnknownKind)]
    [InlineData("no driver of its own", WirePhrases.NoDriver)]
    [InlineData("not scanned.", WirePhrases.NotScanned)]
    [InlineData("Held", WirePhrases.HeldState)]
    [InlineData("Damaged", WirePhrases.DamagedState)]
    [InlineData("Ended", WirePhrases.EndedState)]
    [InlineData("manager ", WirePhrases.ManagerLabel)]
    [InlineData("node ", WirePhrases.NodeLabel)]
    public void A_phrase_is_as_released_and_is_documented(string released, string phrase)
    {
        Assert.Equal(released, phrase);
        string page = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "docs", "WIRE.md"));
        Assert.Contains(phrase, page.Split("## Fixed phrases")[1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_line_about_a_database_begins_as_released() => Assert.Equal("orders: ", WirePhrases.About("orders"));
}
