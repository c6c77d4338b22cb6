using System.Collections.Immutable;
using Ccr.Analyzers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace Ccr.Snippets;

/// <summary>Compiles C# as a web project does that has Ccr's packages.</summary>
internal static class UserCode
{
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

    public static ImmutableArray<DiagnosticAnalyzer> Analyzers { get; } =
        [new WorkAnalyzer(), new ScopeAnalyzer()];

    public static Compilation Compile(params string[] files)
    {
        string usings = string.Concat(UsualUsings.Select(name => $"global using {name};"));
        return CSharpCompilation.Create(
            "Copied", files.Prepend(usings).Select(text => CSharpSyntaxTree.ParseText(text)), References,
            new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
    }

    public static IEnumerable<Diagnostic> ErrorsOf(Compilation code) => code.GetDiagnostics()
        .Where(found => found.Severity == DiagnosticSeverity.Error || found.Id is "CS0612" or "CS0618");

    public static Task<ImmutableArray<Diagnostic>> WarningsOfAsync(Compilation code) =>
        code.WithAnalyzers(Analyzers).GetAnalyzerDiagnosticsAsync();
}
