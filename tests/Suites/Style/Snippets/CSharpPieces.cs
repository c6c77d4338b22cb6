using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Ccr.Snippets;

/// <summary>
/// Compiles C# as a reader would who copies it: a piece is the body of an asynchronous method. Its fence names what it
/// takes for given, as parameters: "```csharp given CcrClient client". Directives "using" hold for all that follows in
/// the page; beyond these there are only the usual ones of the SDK. Classes may follow the statements.
/// </summary>
internal static class CSharpPieces
{
    private const string Given = "given ";

    private static readonly string[] UsualUsings =
    [
        "System", "System.Collections.Generic", "System.IO", "System.Linq", "System.Net.Http", "System.Threading",
        "System.Threading.Tasks", "Microsoft.AspNetCore.Builder", "Microsoft.AspNetCore.Http",
        "Microsoft.Extensions.Configuration", "Microsoft.Extensions.DependencyInjection",
        "Microsoft.Extensions.Hosting", "Microsoft.Extensions.Logging",
    ];

    private static readonly ImmutableArray<MetadataReference> References =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    /// <summary>What the compiler has against the pieces of one page, with page and line.</summary>
    public static IEnumerable<string> Check(IEnumerable<Piece> pieces)
    {
        List<string> usings = [.. UsualUsings.Select(name => $"using {name};")];
        foreach (Piece piece in pieces.Where(p => p.Language == "csharp"))
        {
            string given = piece.SetUp.StartsWith(Given, StringComparison.Ordinal) ? piece.SetUp[Given.Length..] : "";
            usings.AddRange(piece.Lines.Where(IsUsing).Except(usings));
            foreach (Diagnostic found in Compile(piece, usings, given))
            {
                FileLinePositionSpan at = found.Location.GetMappedLineSpan();
                yield return $"{at.Path}:{at.StartLinePosition.Line + 1}: {found.Id} {found.GetMessage()}";
            }
        }
    }

    private static IEnumerable<Diagnostic> Compile(Piece piece, IEnumerable<string> usings, string given)
    {
        string[] statements = [.. piece.Lines.TakeWhile(l => !l.StartsWith("sealed class ", StringComparison.Ordinal))];
        string source = $$"""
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
        CSharpCompilationOptions options = new(
            OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable);
        CSharpCompilation compilation = CSharpCompilation.Create(
            "Copied", [CSharpSyntaxTree.ParseText(source)], References, options);
        return compilation.GetDiagnostics().Where(d => d.Severity == DiagnosticSeverity.Error || IsObsolete(d));
    }

    /// <summary>A directive, "using Ccr.Client;", and no declaration.</summary>
    private static bool IsUsing(string line) =>
        line.StartsWith("using ", StringComparison.Ordinal) && line.EndsWith(';') && line.Split(' ').Length == 2;

    private static bool IsObsolete(Diagnostic found) => found.Id is "CS0612" or "CS0618";
}
