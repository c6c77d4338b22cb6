using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Ccr.Style.Tests;

/// <summary>
/// The directories of these projects are layers: code may use the types of its own layer and of earlier ones. Layers
/// can share a namespace, so the compiler tells which type a name means.
/// </summary>
[Trait("Category", "Integration")]
public sealed class LayerTests
{
    private const string Usings = "global using System; global using System.Collections.Generic; "
        + "global using System.IO; global using System.Linq; global using System.Threading; "
        + "global using System.Threading.Tasks;";

    /// <summary>A layer is a directory, without those below it that are layers too. "." is the project's own.</summary>
    private static readonly Dictionary<string, string> Layers = new()
    {
        ["src/Core"] = "Protocol AtomicActions Osi",
        ["src/Common"] = "OperatingSystem Transport Time Utilities Settings Health PrivateApi Watching",
        ["src/CcrManager"] = "AtomicActionLog Manager Monitoring",
        ["src/Databases"] = "Contracts Branches Engines Recovery/Failovers Recovery/Catalog Recovery Recovery/Cleanup "
            + "LogStore Messages Snapshots Hosting",
        ["src/Runtime"] = "SystemTransactions .",
        ["src/Artemis"] = "Storage Checkpoints Doors Replication MultiNode Hosting",
    };

    public static TheoryData<string> Projects => [.. Layers.Keys];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Every_file_is_in_a_layer_and_every_layer_has_files(string project)
    {
        string[] layers = Layers[project].Split(' ');

        Assert.Equal(
            Enumerable.Range(0, layers.Length),
            Sources(project).Select(file => LayerOf(file, layers)).Distinct().Order());
    }

    /// <summary>DatabaseKindTests judges the uses of an engine.</summary>
    [Theory]
    [MemberData(nameof(Projects))]
    public void No_layer_uses_a_type_of_a_later_one(string project) => KnownExceptions.AreAllOf(
        "layers",
        from use in UpwardUses(Sources(project), Layers[project].Split(' '))
        where use.Declared.Split('/') is not ["Engines", _, _, ..]
        select $"{project}/{use.File} {use.Name}",
        within: project);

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
                new("Storage/Low.cs", "High", "Doors/High.cs"), new("Storage/Quiet.cs", "Shout", "Doors/Loud.cs"),
                new("Storage/Split.cs", "Split", "Doors/High.cs"),
            ],
            UpwardUses(sources, ["Storage", "Doors"]));
    }

    [Fact]
    public void An_upward_use_is_found_in_the_namespace_of_a_folder()
    {
        SyntaxTree[] sources =
        [
            Parse("Storage/Named.cs", "using P.Doors; namespace P.Storage; class Named { High _high; }"),
            Parse("Storage/Global.cs", "namespace Former; class Global { Either _either; }"),
            Parse("Doors/High.cs", "namespace P.Doors; closed record High; union Either(int, string);"),
        ];

        Assert.Equal(
            [new("Storage/Named.cs", "High", "Doors/High.cs"), new("Storage/Global.cs", "Either", "Doors/High.cs")],
            UpwardUses(sources, ["Storage", "Doors"]));
    }

    private static SyntaxTree[] Sources(string project) =>
    [
        .. Repository.CSharp.Where(file => file.IsIn(project))
            .Select(file => Parse(file.Path[(project.Length + 1)..], string.Join('\n', file.Lines))),
    ];

    private static SyntaxTree Parse(string path, string text) => CSharpSyntaxTree.ParseText(text, path: path);

    private static IEnumerable<MetadataReference> References() =>
        from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
        where !Path.GetFileName(path).StartsWith("Ccr.", StringComparison.Ordinal)
        select MetadataReference.CreateFromFile(path);

    /// <summary>Binding is slow, so it is done only for names that a later layer declares.</summary>
    private static IEnumerable<Use> UpwardUses(SyntaxTree[] sources, string[] layers)
    {
        // A project file can import any of the project's namespaces into all its files.
        IEnumerable<string> own = sources.SelectMany(file => file.GetCompilationUnitRoot().Members)
            .OfType<BaseNamespaceDeclarationSyntax>().Select(one => $"global using {one.Name};").Distinct();
        CSharpCompilation compilation = CSharpCompilation.Create(
            "layers", [.. sources, Parse("usings", Usings + string.Concat(own))], References());
        Dictionary<SyntaxTree, int> rank = sources.ToDictionary(file => file, file => LayerOf(file, layers));
        ILookup<string, int> declared = sources.SelectMany(file => file.GetRoot().DescendantNodes())
            .Select(node => (Name: NameReachedBy(node), Layer: rank[node.SyntaxTree]))
            .Where(one => one.Name is not null).ToLookup(one => one.Name!, one => one.Layer);
        return (
            from file in sources
            let model = compilation.GetSemanticModel(file)
            from token in file.GetRoot().DescendantTokens()
            where token.IsKind(SyntaxKind.IdentifierToken) && declared[token.Text].Any(layer => layer > rank[file])
            from symbol in SymbolsOf(model, token.Parent!)
            from place in symbol.Locations
            where place.SourceTree is { } other && rank[other] > rank[file]
            select new Use(file.FilePath, token.Text, place.SourceTree!.FilePath)).Distinct();
    }

    /// <summary>The position of the innermost layer that holds the file, or -1.</summary>
    private static int LayerOf(SyntaxTree file, string[] layers) => Array.IndexOf(
        layers,
        layers.Where(layer => layer == "." || file.FilePath.StartsWith($"{layer}/", StringComparison.Ordinal))
            .MaxBy(layer => layer.Length));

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

    private sealed record Use(string File, string Name, string Declared);
}
