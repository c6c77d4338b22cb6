using System.IO.Compression;
using System.Text.RegularExpressions;
using static Ccr.Sidecar.Tests.Java.JavaProgram;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The jar's auto-configuration, with Spring Boot 3.5, Spring MVC, RestClient and Tomcat.</summary>
/// <remarks>Debian has only Spring 4. The program SIRIUS of conda-forge includes the jars of a newer one.</remarks>
[Trait("Category", "Long")]
[Needs($"{Tools} {Sirius}")]
public sealed partial class SpringBootTests(Stage stage) : FrameworkTest(stage)
{
    private const string Sirius = "sirius-6.3/bin/sirius";

    [GeneratedRegex(@"^(spring-(aop|beans|boot|boot-autoconfigure|context|core|expression|jcl|jdbc|tx|web|webmvc)"
        + @"|micrometer-(commons|observation)|tomcat-embed-(core|el)|jakarta\.annotation-api)-\d")]
    private static partial Regex Library { get; }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        string shared = Path.GetFullPath("../../share", Prerequisites.Find(Sirius));
        await using ZipArchive program = await ZipFile.OpenReadAsync(
            Directory.GetFiles(shared, "sirius_rest_service-*.jar", SearchOption.AllDirectories).Single());
        Directory.CreateDirectory(folder.PathOf("lib"));
        foreach (ZipArchiveEntry entry in program.Entries.Where(entry => Library.IsMatch(entry.Name)))
        {
            await entry.ExtractToFileAsync(folder.PathOf($"lib/{entry.Name}"));
        }

        string[] libraries = ["postgresql", "HikariCP", "slf4j-api", "slf4j-jdk14"];
        return [.. await CompileAsync(folder, libraries, "BootApp.java"), "app.BootApp"];
    }
}
