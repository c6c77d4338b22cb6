namespace Ccr.Snippets;

/// <summary>Every piece of C# in the manual compiles as it stands there.</summary>
public sealed class CSharpTests
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Every_piece_compiles_without_a_warning_of_the_analyzers()
    {
        Piece[] pieces =
            [.. ManualPage.All.SelectMany(ManualPage.PiecesOf).Where(piece => AnalyzerTests.RuleOf(piece) is null)];
        Assert.Contains(pieces, p => p.Page == "README.md" && p.Language == "csharp");
        List<string>[] findings = await Task.WhenAll(pieces.GroupBy(p => p.Page).Select(CSharpPieces.CheckAsync));
        Assert.True(findings.All(some => some.Count == 0), string.Join('\n', findings.SelectMany(some => some)));
    }

    [Fact]
    public async Task A_mistake_is_found_with_page_and_line()
    {
        const string Page = """
            # Page

            ```csharp given CcrClient client
            using Ccr.Client;

            await using AtomicAction action = await client.BeginAsync();
            action.Finish();
            ```
            """;
        string finding = Assert.Single(await CSharpPieces.CheckAsync(ManualPage.PiecesOf("docs/page.md", Page)));
        Assert.StartsWith("docs/page.md:7: CS1061 ", finding, StringComparison.Ordinal);
    }
}
