using Microsoft.CodeAnalysis;

namespace Ccr.Snippets;

/// <summary>
/// Compiles C# as a reader would who copies it: a piece is the body of an asynchronous method. Its fence names what it
/// takes for given, as parameters: "```csharp given CcrClient client". Directives "using" hold for all that follows in
/// the page; beyond these there are only "using Ccr;" and the usual ones of the SDK. Classes may follow the statements.
/// </summary>
internal static class CSharpPieces
{
    private const string Given = "given ";

    /// <summary>What the compiler and the analyzers have against the pieces of one page, with their lines.</summary>
    public static async Task<List<string>> CheckAsync(IEnumerable<Piece> pieces)
    {
        List<string> usings = ["using Ccr;"], findings = [];
        foreach (Piece piece in pieces.Where(p => p.Language == "csharp"))
        {
            string given = piece.SetUp.StartsWith(Given, StringComparison.Ordinal) ? piece.SetUp[Given.Length..] : "";
            usings.AddRange(piece.Lines.Where(IsUsing).Except(usings));
            Compilation code = UserCode.Compile(SourceOf(piece, usings, given));
            findings.AddRange(
                from found in UserCode.ErrorsOf(code).Concat(await UserCode.WarningsOfAsync(code))
                let at = found.Location.GetMappedLineSpan()
                select $"{at.Path}:{at.StartLinePosition.Line + 1}: {found.Id} {found.GetMessage()}");
        }

        return findings;
    }

    private static string SourceOf(Piece piece, IEnumerable<string> usings, string given)
    {
        string[] statements = [.. piece.Lines.TakeWhile(l => !l.StartsWith("sealed class ", StringComparison.Ordinal))];
        return $$"""
            {{string.Join('\n', usings)}}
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
