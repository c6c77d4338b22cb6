using Ccr.Sidecar.Tests.Support;

namespace Ccr.Sidecar.Tests.Java;

/// <summary>Compiles test programs against the jar of src/Packages/java, and against Debian's libraries.</summary>
internal static class JavaProgram
{
    public const string Jars = "/usr/share/java";

    /// <summary>What the jar's build needs, with the driver and the pool.</summary>
    public const string Tools = $"javac {Jars}/postgresql.jar {Jars}/HikariCP.jar {Jars}/servlet-api.jar "
        + $"{Jars}/jakarta-servlet-api.jar {Jars}/spring3-web.jar {Jars}/spring3-jdbc.jar";

    public static readonly string[] Jdbc = ["postgresql", "HikariCP", "slf4j-api", "slf4j-nop"];

    public static readonly string[] Spring =
    [
        .. Jdbc, "commons-logging", "spring3-aop", "spring3-beans", "spring3-context", "spring3-core",
        "spring3-expression", "spring3-jdbc", "spring3-transaction",
    ];

    /// <summary>Returns the command that runs a class, without its name. The folder's lib may have more jars.</summary>
    public static async Task<string[]> CompileAsync(ClientFolder folder, string[] libraries, params string[] sources)
    {
        File.Copy(await LanguagePackage.BuildAsync("jar"), folder.PathOf("ccr-client.jar"), overwrite: true);
        string path = string.Concat(libraries.Select(name => $"{Jars}/{name}.jar:")) + "lib/*:ccr-client.jar:.";
        await folder.Command(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", path, "-d", ".", .. sources])
            .RunAsync();
        return ["java", "-XX:TieredStopAtLevel=1", "-cp", path];
    }
}
