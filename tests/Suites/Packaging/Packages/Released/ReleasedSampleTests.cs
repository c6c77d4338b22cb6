using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Ccr.Packages;

/// <summary>The samples of each release, with their sources unchanged, build and work with today's packages.</summary>
[Trait("Category", "Long")]
public sealed partial class ReleasedSampleTests : IDisposable
{
    private static readonly string[] Releases = ["3e8b2c7", "2f236be", "53056bd", "84610335", "3ea278a1", "824f871f"];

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
            for release in {{string.Join(' ', Releases)}}; do
              mkdir $release
              git -C '{{Checkout.Root}}' archive $release samples Directory.Packages.props 'src/*.csproj' |
                tar -x -C $release
            done
            """);
        await File.WriteAllTextAsync(Path.Combine(_user.Home, "Directory.Build.props"), """
            <Project>
              <PropertyGroup>
                <TargetFramework>net10.0</TargetFramework>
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
        new XElement("Solution", Releases.Select(release => new XElement(
            "Folder", new XAttribute("Name", $"/{release}/"),
            Directory.GetFiles(Path.Combine(_user.Home, release, "samples"), "*.csproj", SearchOption.AllDirectories)
                .Select(project => new XElement("Project", new XAttribute("Path", UsePackages(project)))))))
            .Save(Path.Combine(_user.Home, "samples.slnx"));
        await home.RunAsync("dotnet build samples.slnx -v q");

        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        foreach (string release in Releases)
        {
            await _user.In($"{release}/samples", "PGHOST=127.0.0.1", $"PGPORT={server.Port}", "PGUSER=ccr").RunAsync(
                $". '{Checkout.Root}/tests/Suites/Packaging/Packages/Released/samples.sh' {release}");
        }

        Assert.Equal("0", await server.ScalarAsync("SELECT count(*) FROM pg_prepared_xacts"));
    }

    /// <summary>Replaces each project reference with the package ID that the project had in that release.</summary>
    private static string UsePackages(string project)
    {
        File.WriteAllText(project, Reference().Replace(File.ReadAllText(project), reference =>
        {
            XDocument library =
                XDocument.Load(Path.GetFullPath(reference.Groups[1].Value, Path.GetDirectoryName(project)!));
            string id = library.Descendants("PackageId").Concat(library.Descendants("AssemblyName")).First().Value;
            return $"<PackageReference Include=\"{id}\" VersionOverride=\"{Checkout.Version}\"";
        }));
        return project;
    }

    [GeneratedRegex("<ProjectReference Include=\"(.*?)\"")]
    private static partial Regex Reference();
}
