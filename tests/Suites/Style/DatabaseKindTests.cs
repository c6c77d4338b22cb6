using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Ccr.Style.Tests;

/// <summary>A database engine is one directory, and a row in each of two lists. No other code names it.</summary>
public sealed class DatabaseKindTests
{
    private const string Engines = "src/Databases/Engines";

    /// <summary>The sidecar speaks PostgreSQL's protocol here, and reads SQL with that engine's scanner.</summary>
    private const string SidecarPort = "src/Tools/Sidecar/PostgreSql";

    private static readonly string[] Lists = [$"{Engines}/DatabaseKinds.cs", $"{Engines}/UsualDriver.cs"];

    [Fact]
    public void Only_the_two_lists_name_a_type_of_an_engine() =>
        KnownExceptions.AreAllOf("engines", UsesOfEngines([.. Repository.CSharp.Where(f => f.IsIn("src"))]), "src");

    [Fact]
    public void A_static_call_is_found_and_so_is_one_from_another_engine() => Assert.Equal(
        ["src/Runtime/Warmup.cs RedSql", $"{Engines}/Blue/BlueSql.cs RedSql"],
        UsesOfEngines(
        [
            new($"{Engines}/Red/RedSql.cs", "namespace P.Red; class RedSql { static void Run() => RedSql.Run(); }"),
            new($"{Engines}/DatabaseKinds.cs", "class DatabaseKinds { RedSql _red; BlueSql _blue; }"),
            new("src/Runtime/Warmup.cs", "class Warmup { void Run() => RedSql.Run(); /* not BlueSql */ }"),
            new($"{Engines}/Blue/BlueSql.cs", "class BlueSql : RedSql;"),
        ]));

    [Fact]
    public void Programs_take_their_drivers_from_the_list_of_kinds() => Finding.None(
        from file in Repository.CSharp
        where file.IsIn("src")
        from line in Enumerable.Range(0, file.Lines.Length)
        where file.Lines[line].Contains("Drivers[\"", StringComparison.Ordinal)
        select $"{file.At(line)}: add the kind to DatabaseKinds, and call LoadDrivers");

    private static IEnumerable<string> UsesOfEngines(SourceFile[] files)
    {
        ILookup<string, string> engines = (
            from file in files
            where EngineOf(file) is not null
            from type in RootOf(file).DescendantNodes(node => node is not BaseTypeDeclarationSyntax)
                .OfType<BaseTypeDeclarationSyntax>()
            select (Type: type.Identifier.Text, Engine: EngineOf(file)!)).ToLookup(one => one.Type, one => one.Engine);
        return (
            from file in files
            where !Lists.Contains(file.Path)
                && engines.Any(type => file.Text.Contains(type.Key, StringComparison.Ordinal))
            let user = file.IsIn(SidecarPort) ? "PostgreSql" : EngineOf(file)
            from name in RootOf(file).DescendantNodes().OfType<SimpleNameSyntax>()
            where engines[name.Identifier.Text].Any(engine => engine != user)
            select $"{file.Path} {name.Identifier.Text}").Distinct();
    }

    private static SyntaxNode RootOf(SourceFile file) => CSharpSyntaxTree.ParseText(file.Text).GetRoot();

    private static string? EngineOf(SourceFile file) =>
        file.IsIn(Engines) && file.Path[(Engines.Length + 1)..].Split('/') is [string engine, _, ..] ? engine : null;
}
