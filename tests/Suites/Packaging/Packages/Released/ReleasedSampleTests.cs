using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Ccr.Packages;

/// <summary>The last release's samples, and the C# of its manual, work with today's packages.</summary>
[Trait("Category", "Long")]
public sealed partial class ReleasedSampleTests : IDisposable
{
    /// <summary>What the manual's snippets use beside Ccr.</summary>
    private const string OtherPackages = "Dapper DotNetCore.CAP.PostgreSql Hangfire.NetCore Hangfire.PostgreSql "
        + "Newtonsoft.Json Npgsql.EntityFrameworkCore.PostgreSQL WolverineFx.Postgresql xunit.assert";

    /// <summary>The libraries that the release's manual names.</summary>
    private const string Packages = "Ccr Ccr.Artemis Ccr.Cap Ccr.Client Ccr.EntityFrameworkCore Ccr.Etcd Ccr.Files "
        + "Ccr.Grpc Ccr.Http Ccr.Manager Ccr.RabbitMQ Ccr.Runtime Ccr.Testing Ccr.Wolverine";

    /// <summary>The deliberate breaks. All other code of the release is built unchanged.</summary>
    private static readonly Break[] Breaks = [];

    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Fact]
    [Needs("git curl")]
    public async Task They_build_and_run()
    {
        Shell home = _user.In();
        await home.RunAsync($$"""
            dotnet nuget add source '{{await Checkout.PackAsync("nuget")}}'
            dotnet tool install --tool-path tools ccr-node --version {{Checkout.Version}}
            mkdir release
            git -C '{{Checkout.Root}}' archive {{ReleaseBuild.Last}} README.md deploy docs samples \
              Directory.Packages.props 'src/*.csproj' | tar -x -C release
            """);
        await File.WriteAllTextAsync(PathOf("Directory.Build.props"), """
            <Project>
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                <NoWarn>NU1603;NU1507;NU1510</NoWarn>
                <NuGetAudit>false</NuGetAudit>
                <RunAnalyzers>false</RunAnalyzers>
                <OutDir>bin/</OutDir>
                <CreateHardLinksForCopyLocalIfPossible>true</CreateHardLinksForCopyLocalIfPossible>
              </PropertyGroup>
            </Project>
            """);
        string[] samples = Directory.GetFiles(PathOf("samples"), "*.csproj", SearchOption.AllDirectories);
        Array.ForEach(samples, UsePackages);
        Array.ForEach(Breaks, TakeStep);
        new XElement("Solution", samples.Append(WriteSnippets())
            .Select(project => new XElement("Project", new XAttribute("Path", project)))).Save(PathOf("all.slnx"));
        await home.RunAsync("dotnet build release/all.slnx -v q");

        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await _user.In("release/samples", "PGHOST=127.0.0.1", $"PGPORT={server.Port}", "PGUSER=ccr")
            .RunAsync($". '{Checkout.Root}/tests/Suites/Packaging/Packages/Released/samples.sh'");

        Assert.Equal("0", await server.ScalarAsync("SELECT count(*) FROM pg_prepared_xacts"));
    }

    private string PathOf(string name) => Path.Combine(_user.Home, "release", name);

    private void TakeStep(Break change)
    {
        string text = File.ReadAllText(PathOf(change.File));
        Assert.Contains(change.Step, ManualPage.Read("CHANGELOG.md"), StringComparison.Ordinal);
        Assert.Contains(change.Old, text, StringComparison.Ordinal);
        File.WriteAllText(PathOf(change.File), text.Replace(change.Old, change.New, StringComparison.Ordinal));
    }

    /// <summary>Writes a project with all C# of the manual, and returns its path.</summary>
    private string WriteSnippets()
    {
        string[] sources =
        [
            .. from file in Directory.GetFiles(PathOf(""), "*.md", SearchOption.AllDirectories)
               let page = Path.GetRelativePath(PathOf(""), file)
               where Path.GetDirectoryName(page) is not ("docs/internals/adr" or "docs/dotnet/analyzers") // no programs
               from source in ManualCode.SourcesOf(ManualPage.PiecesOf(page, File.ReadAllText(file)))
               select source,
        ];
        Assert.NotEmpty(sources);
        Directory.CreateDirectory(PathOf("snippets"));
        foreach ((int number, string source) in sources.Index())
        {
            File.WriteAllText(PathOf($"snippets/{number}.cs"), source);
        }

        File.WriteAllText(PathOf("snippets/snippets.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <OutputType>Library</OutputType>
                <TreatWarningsAsErrors>false</TreatWarningsAsErrors>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="{Packages.Replace(' ', ';')}" VersionOverride="{Checkout.Version}" />
                <PackageReference Include="{OtherPackages.Replace(' ', ';')}" />
              </ItemGroup>
            </Project>
            """);
        return PathOf("snippets/snippets.csproj");
    }

    /// <summary>Replaces each project reference with the package ID that the project had in that release.</summary>
    private static void UsePackages(string project) =>
        File.WriteAllText(project, Reference().Replace(File.ReadAllText(project), reference =>
        {
            string library = Path.GetFullPath(reference.Groups[1].Value, Path.GetDirectoryName(project)!);
            string id = XDocument.Load(library).Descendants("PackageId").SingleOrDefault()?.Value
                ?? Path.GetFileNameWithoutExtension(library);
            return $"<PackageReference Include=\"{id}\" VersionOverride=\"{Checkout.Version}\"";
        }));

    [GeneratedRegex("<ProjectReference Include=\"(.*?)\"")]
    private static partial Regex Reference();

    /// <summary>A step of the changelog, and the edit that it means for a file of the release.</summary>
    private sealed record Break(string Step, string File, string Old, string New);
}
