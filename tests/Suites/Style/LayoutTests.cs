using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Ccr.Style.Tests;

/// <summary>
/// Arrows between projects and between ASN.1 modules point down only (docs/internals/ARCHITECTURE.md).
/// </summary>
public sealed partial class LayoutTests
{
    /// <summary>The folders of src. A project references only projects of earlier rows.</summary>
    private static readonly string[][] Layers =
    [
        ["Core"], ["Common"], ["Client"], ["CcrManager"], ["LocationServer"], ["Files"], ["FileServer"],
        ["Databases"], ["Cluster"], ["Runtime"], ["Artemis"],
        ["Integrations/Analyzers", "Integrations/Http", "Integrations/EntityFrameworkCore"],
        ["Integrations/Grpc", "Integrations/Ccr", "Integrations/Etcd", "Integrations/Testing"],
        ["Integrations/Cap", "Integrations/Nats", "Integrations/RabbitMq", "Integrations/Wolverine"],
        ["Tools/Asn1", "Tools/Endpoints", "Tools/Hosting"],
        ["Tools/Ccrctl", "Tools/Files", "Tools/Location", "Tools/Manager"],
        ["Tools/Node", "Tools/Sidecar"],
    ];

    /// <summary>A module imports only from those before it.</summary>
    private static readonly string[] Modules =
    [
        "ACSE-AE-Title-Subset", "CCR", "CCR-Profile", "CCR-Status", "CCR-Link", "CCR-Session", "CCR-Location",
        "CCR-Files", "CCR-Backup", "CCR-Parts", "CCR-Log",
    ];

    private static IEnumerable<SourceFile> Projects =>
        Repository.Files.Where(f => f.Path.EndsWith(".csproj", StringComparison.Ordinal));

    [Fact]
    public void Projects_reference_only_layers_below() => Finding.None(
        from project in Projects
        where project.IsIn("src")
        from reference in ReferencesOf(project)
        where LayerOf(reference) >= LayerOf(FolderOf(project))
        select $"{project.Path}: may not reference {reference}; arrows point down only");

    [Fact]
    public void Every_project_of_src_has_a_layer() => Finding.None(
        from project in Projects
        where project.IsIn("src") && LayerOf(FolderOf(project)) < 0
        select $"{project.Path}: give it a place in LayoutTests.Layers");

    [Fact]
    public void Product_code_references_no_test_or_benchmark() => Finding.None(
        from project in Projects
        where project.IsIn("src") || project.IsIn("samples")
        from reference in ReferencesOf(project)
        where !reference.StartsWith("src/", StringComparison.Ordinal)
        select $"{project.Path}: may not reference {reference}");

    [Fact]
    public void One_list_grants_access_to_internals() => Finding.None(
        from file in Repository.Files
        where Path.GetExtension(file.Path) is ".cs" or ".csproj" or ".props" or ".targets"
        where file.Path != "eng/Internals.targets" && Grant().IsMatch(file.Text)
        select $"{file.Path}: add the assembly to eng/Internals.targets");

    [Fact]
    public void No_sample_has_access_to_internals()
    {
        string list = Repository.Files.Single(f => f.Path == "eng/Internals.targets").Text;
        string[] friends = [.. XDocument.Parse(list).Descendants().Attributes("Include")
            .SelectMany(names => names.Value.Split(';'))];

        Assert.Contains("Ccr.Client", friends);
        Assert.DoesNotContain(friends, name => name.Contains("samples", StringComparison.Ordinal));
        Assert.Empty(friends.Intersect(
            from project in Projects
            where project.IsIn("samples")
            select XDocument.Parse(project.Text).Descendants("AssemblyName").SingleOrDefault()?.Value
                ?? Path.GetFileNameWithoutExtension(project.Path)));
    }

    [Fact]
    public void One_folder_of_the_product_calls_the_operating_system() => Finding.None(
        from file in Repository.Files
        where file.IsIn("src") && !file.IsIn("src/Common/OperatingSystem")
            && (file.Text.Contains("[LibraryImport(", StringComparison.Ordinal)
                || file.Text.Contains("[DllImport(", StringComparison.Ordinal))
        select $"{file.Path}: let src/Common/OperatingSystem make this call, behind a promise in words");

    [Fact]
    public void The_solution_holds_every_project()
    {
        string solution = Repository.Files.Single(f => f.Path == "Ccr.sln").Text.Replace('\\', '/');
        Finding.None(
            from project in Projects
            where !solution.Contains($"\"{project.Path}\"", StringComparison.Ordinal)
            select $"{project.Path} is not in Ccr.sln: run eng/solution.sh");
    }

    [Fact]
    public void Asn1_modules_import_only_downward() => Finding.None(
        from file in Repository.Files
        where Path.GetDirectoryName(file.Path) == "asn1" && Path.GetExtension(file.Path) == ".asn1"
        let module = ModuleHead().Match(file.Text).Groups["name"].Value
        let imports = Imports().Match(CommentsOf().Replace(file.Text, "")).Value
        from Match import in From().Matches(imports)
        let other = import.Groups["name"].Value
        where Array.IndexOf(Modules, module) < 0 || Array.IndexOf(Modules, other) < 0
            || Array.IndexOf(Modules, other) >= Array.IndexOf(Modules, module)
        select $"{file.Path}: {module} may not import from {other}");

    [Fact]
    public void An_upward_reference_would_be_found()
    {
        Assert.True(LayerOf("src/CcrManager") > LayerOf("src/Core"));
        Assert.True(LayerOf("src/Tools/Node") > LayerOf("src/Client"));
        Assert.True(LayerOf("src/Unknown") < 0);
    }

    private static string FolderOf(SourceFile project) => Path.GetDirectoryName(project.Path)!.Replace('\\', '/');

    private static int LayerOf(string folder) =>
        Array.FindIndex(Layers, layer => layer.Any(name => folder == $"src/{name}"));

    private static IEnumerable<string> ReferencesOf(SourceFile project) => XDocument.Parse(project.Text)
        .Descendants("ProjectReference")
        .Select(r => "/" + FolderOf(project) + "/" + r.Attribute("Include")!.Value.Replace('\\', '/'))
        .Select(p => Path.GetDirectoryName(Path.GetFullPath(p))!.Replace('\\', '/').TrimStart('/'));

    [GeneratedRegex(@"^(?<name>[A-Z][\w-]*)\s*(\{[^}]*\}\s*)?DEFINITIONS", RegexOptions.Multiline)]
    private static partial Regex ModuleHead();

    [GeneratedRegex(@"(<|assembly: )InternalsVisibleTo\b")]
    private static partial Regex Grant();

    [GeneratedRegex(@"\bIMPORTS\b[^;]*;")]
    private static partial Regex Imports();

    [GeneratedRegex(@"\bFROM\s+(?<name>[A-Z][\w-]*)")]
    private static partial Regex From();

    [GeneratedRegex(@"--.*?(--|$)", RegexOptions.Multiline)]
    private static partial Regex CommentsOf();
}
