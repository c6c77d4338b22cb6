using Microsoft.CodeAnalysis;

namespace Ccr.Snippets;

/// <summary>Compiles the manual's C# as a reader would who copies it.</summary>
internal static class CSharpPieces
{
    /// <summary>What the compiler and the analyzers have against the pieces of one page, with their lines.</summary>
    public static async Task<List<string>> CheckAsync(IEnumerable<Piece> pieces)
    {
        List<string> findings = [];
        foreach (string source in ManualCode.SourcesOf(pieces))
        {
            Compilation code = UserCode.Compile(source);
            findings.AddRange(
                from found in UserCode.ErrorsOf(code).Concat(await UserCode.WarningsOfAsync(code))
                let at = found.Location.GetMappedLineSpan()
                select $"{at.Path}:{at.StartLinePosition.Line + 1}: {found.Id} {found.GetMessage()}");
        }

        return findings;
    }
}
