namespace Ccr.Snippets;

/// <summary>Every piece of C# in the manual compiles as it stands there.</summary>
public sealed class CSharpTests
{
    [Fact]
    [Trait("Category", "Integration")]
    public void Every_piece_compiles()
    {
        Piece[] pieces = [.. ManualPage.All.SelectMany(ManualPage.PiecesOf)];
        Assert.Contains(pieces, p => p.Page == "README.md" && p.Language == "csharp");
        string[] findings = [.. pieces.GroupBy(p => p.Page).SelectMany(CSharpPieces.Check)];
        Assert.True(findings.Length == 0, string.Join('\n', findings));
    }

    [Fact]
    public void A_mistake_is_found_with_page_and_line()
    {
        const string Page = """
            # Page

            ```csharp given CcrClient client
            using Ccr.Client;

            await using AtomicAction action = await client.OpenAsync();
            action.Finish();
            ```
            """;
        string finding = Assert.Single(CSharpPieces.Check(ManualPage.PiecesOf("docs/page.md", Page)));
        Assert.StartsWith("docs/page.md:7: CS1061 ", finding, StringComparison.Ordinal);
    }
}
