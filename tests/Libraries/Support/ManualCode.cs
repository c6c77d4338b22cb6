namespace Ccr.TestSupport;

/// <summary>
/// The manual's C# as a reader would copy it: a piece is the body of an asynchronous method. Its fence names what it
/// takes for given, as parameters: "```csharp given CcrClient client". Directives "using" hold for all that follows in
/// the page; beyond these there are only "using Ccr;" and the usual ones of the SDK. Classes may follow the statements.
/// </summary>
internal static class ManualCode
{
    private const string Given = "given ";

    /// <summary>A source file for each piece of C# in one page. The compiler reports the page's lines.</summary>
    public static IEnumerable<string> SourcesOf(IEnumerable<Piece> pieces)
    {
        List<string> usings = ["using Ccr;"];
        foreach (Piece piece in pieces.Where(p => p.Language == "csharp"))
        {
            usings.AddRange(piece.Lines.Where(IsUsing).Except(usings));
            yield return SourceOf(piece, usings);
        }
    }

    private static string SourceOf(Piece piece, IEnumerable<string> usings)
    {
        string given = piece.SetUp.StartsWith(Given, StringComparison.Ordinal) ? piece.SetUp[Given.Length..] : "";
        string[] statements = [.. piece.Lines.TakeWhile(l => !l.StartsWith("sealed class ", StringComparison.Ordinal))];
        return $$"""
            {{string.Join('\n', usings)}}
            namespace {{string.Concat(piece.At.Where(char.IsAsciiLetterOrDigit))}};
            internal static class Copied
            {
            #line {{piece.Line - 1}} "{{piece.Page}}"
                public static async Task RunAsync({{given}})
                {
            #line {{piece.Line}} "{{piece.Page}}"
            {{string.Join('\n', statements.Select(line => IsUsing(line) ? "" : line))}}
                }
            }
            #line {{piece.Line + statements.Length}} "{{piece.Page}}"
            {{string.Join('\n', piece.Lines.Skip(statements.Length))}}
            """;
    }

    /// <summary>A directive, "using Ccr.Client;", and no declaration.</summary>
    private static bool IsUsing(string line) =>
        line.StartsWith("using ", StringComparison.Ordinal) && line.EndsWith(';') && line.Split(' ').Length == 2;
}
