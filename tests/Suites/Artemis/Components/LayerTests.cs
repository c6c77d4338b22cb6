using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Ccr.Artemis.Tests;

/// <summary>
/// The directories of src/Artemis are layers: code may use the types of its own layer and of earlier ones. All share
/// one namespace, so the compiler tells which type a name means.
/// </summary>
[Trait("Category", "Integration")]
public sealed class LayerTests
{
    private const string Usings = "global using System; global using System.Collections.Generic; "
        + "global using System.IO; global using System.Linq; global using System.Threading; "
        + "global using System.Threading.Tasks;";

    private static readonly string[] Layers =
        ["Storage", "Checkpoints", "Doors", "Replication", "MultiNode", "Hosting"];

    private static readonly string Root = typeof(LayerTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(one => one.Key == "SourceFolder").Value!;

    [Fact]
    public void Every_file_is_in_a_layer_and_every_layer_has_files() => Assert.Equal(
        Layers.Order(), Files().Select(file => file.Split('/')[0]).Distinct().Order());

    [Fact]
    public void No_layer_uses_a_type_of_a_later_one() => Assert.Empty(
        UpwardUses([.. Files().Select(file => Parse(file, File.ReadAllText(Path.Combine(Root, file))))]));

    [Fact]
    public void An_upward_use_is_found_and_a_member_of_the_same_name_is_not()
    {
        SyntaxTree[] sources =
        [
            Parse("Storage/Low.cs", "class Low { int Size => High.Max; }"),
            Parse("Storage/Other.cs", "class Other { int High => 1; int Twice => 2 * High; }"),
            Parse("Storage/Quiet.cs", "class Quiet { void Run(string text) => text.Shout(); }"),
            Parse("Doors/Loud.cs", "static class Loud { public static void Shout(this string text) { } }"),
            Parse("Storage/Split.cs", "partial class Split { }"),
            Parse("Doors/High.cs", "class High { public const int Max = 1; Low _low; } partial class Split { }"),
        ];

        Assert.Equal(
            [
                "Storage/Low.cs uses High of Doors/High.cs", "Storage/Quiet.cs uses Shout of Doors/Loud.cs",
                "Storage/Split.cs uses Split of Doors/High.cs",
            ],
            UpwardUses(sources));
    }

    private static IEnumerable<string> Files() => Directory.EnumerateFiles(Root, "*.cs", SearchOption.AllDirectories)
        .Select(path => Path.GetRelativePath(Root, path).Replace('\\', '/'));

    private static SyntaxTree Parse(string path, string text) => CSharpSyntaxTree.ParseText(text, path: path);

    private static IEnumerable<MetadataReference> References() =>
        from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
        where !Path.GetFileName(path).StartsWith("Ccr.Artemis", StringComparison.Ordinal)
        select MetadataReference.CreateFromFile(path);

    private static int LayerOf(SyntaxTree file) => Array.IndexOf(Layers, file.FilePath.Split('/')[0]);

    /// <summary>Binding is slow, so it is done only for names that a later layer declares.</summary>
    private static IEnumerable<string> UpwardUses(SyntaxTree[] sources)
    {
        CSharpCompilation compilation = CSharpCompilation.Create(
            "layers", [.. sources, Parse("usings", Usings)], References());
        ILookup<string, int> declared = sources.SelectMany(file => file.GetRoot().DescendantNodes())
            .Select(node => (Name: NameReachedBy(node), Layer: LayerOf(node.SyntaxTree)))
            .Where(one => one.Name is not null).ToLookup(one => one.Name!, one => one.Layer);
        return (
            from file in sources
            let model = compilation.GetSemanticModel(file)
            from token in file.GetRoot().DescendantTokens()
            where token.IsKind(SyntaxKind.IdentifierToken) && declared[token.Text].Any(layer => layer > LayerOf(file))
            from symbol in SymbolsOf(model, token.Parent!)
            from place in symbol.Locations
            where place.SourceTree is { } other && LayerOf(other) > LayerOf(file)
            select $"{file.FilePath} uses {token.Text} of {place.SourceTree!.FilePath}").Distinct();
    }

    /// <summary>Code reaches another layer by naming a type, or by calling an extension method.</summary>
    private static string? NameReachedBy(SyntaxNode node) => node switch
    {
        BaseTypeDeclarationSyntax type => type.Identifier.Text,
        DelegateDeclarationSyntax type => type.Identifier.Text,
        MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method
            when first.Modifiers.Any(SyntaxKind.ThisKeyword) => method.Identifier.Text,
        _ => null,
    };

    private static IEnumerable<ISymbol> SymbolsOf(SemanticModel model, SyntaxNode node)
    {
        SymbolInfo used = model.GetSymbolInfo(node);
        return new[] { used.Symbol, model.GetDeclaredSymbol(node) }.OfType<ISymbol>().Concat(used.CandidateSymbols);
    }
}
