using System.Xml.Linq;

namespace Ccr.Packages;

/// <summary>
/// A developer who has never had Ccr: an empty home outside the checkout, with NuGet's cache and sources as they are on
/// this machine, but without any package of Ccr. A stale one would win over the one under test.
/// </summary>
internal sealed class Newcomer : IDisposable
{
    /// <summary>A variable for the first steps, which have to work in a container without a volume.</summary>
    public const string InContainer = "DOTNET_RUNNING_IN_CONTAINER=true";

    private readonly DirectoryInfo _home = TestFolder.Create();

    public string Home => _home.FullName;

    private string Cache => Path.Combine(Home, ".nuget", "packages");

    /// <summary>A terminal in a folder of the home.</summary>
    public Shell In(string folder = "", params string[] variables)
    {
        if (!Directory.Exists(Cache))
        {
            LendCache();
            LendSources();
        }

        return new Shell(Directory.CreateDirectory(Path.Combine(Home, folder)).FullName,
        [
            "-u", "CCR_ARTIFACTS", "-u", "XDG_DATA_HOME", "-u", "XDG_STATE_HOME", $"HOME={Home}",
            $"DOTNET_CLI_HOME={Home}", $"NUGET_PACKAGES={Cache}", "DOTNET_GENERATE_ASPNET_CERTIFICATE=false",
            .. variables,
        ]);
    }

    /// <summary>A console project with these references; any warning fails its build.</summary>
    public Shell Project(string name, string references, string program)
    {
        Shell shell = In(name);
        File.WriteAllText(Path.Combine(Home, name, "Program.cs"), program);
        File.WriteAllText(Path.Combine(Home, name, $"{name}.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                <!-- A mirror may lack the lower bound of another maker's package. -->
                <NoWarn>NU1603</NoWarn>
              </PropertyGroup>
              <ItemGroup>{references}</ItemGroup>
            </Project>
            """);
        return shell;
    }

    public void Dispose() => _home.Delete(recursive: true);

    private void LendCache()
    {
        foreach (DirectoryInfo package in new DirectoryInfo(Checkout.NuGetCache).GetDirectories()
            .Where(p => !p.Name.StartsWith("ccr", StringComparison.Ordinal)))
        {
            string own = Directory.CreateDirectory(Path.Combine(Cache, package.Name)).FullName;
            foreach (DirectoryInfo version in package.GetDirectories())
            {
                Directory.CreateSymbolicLink(Path.Combine(own, version.Name), version.FullName);
            }
        }
    }

    private void LendSources()
    {
        const string Config = ".nuget/NuGet/NuGet.Config";
        string usual = Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), Config);
        if (File.Exists(usual) && XDocument.Load(usual).Root!.Element("packageSources") is { } sources)
        {
            sources.Elements("add").Where(source => HoldsCcr((string?)source.Attribute("value"))).Remove();
            Directory.CreateDirectory(Path.Combine(Home, ".nuget", "NuGet"));
            new XElement("configuration", sources).Save(Path.Combine(Home, Config));
        }
    }

    private static bool HoldsCcr(string? source) =>
        Directory.Exists(source) && Directory.EnumerateFiles(source, "Ccr.*.nupkg").Any();
}
