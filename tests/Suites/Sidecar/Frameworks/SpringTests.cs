using Ccr.Sidecar.Tests.Java;
using static Ccr.Sidecar.Tests.Java.JavaProgram;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Spring with HikariCP, JdbcTemplate, RestTemplate, and Jetty for javax.servlet.</summary>
public abstract class SpringTest(Stage stage) : FrameworkTest(stage)
{
    protected override int CommitHooks => 2;

    [Fact]
    public async Task A_connection_that_is_already_checked_out_joins_and_leaves()
    {
        await PostAsync(null, "held", "fail");

        await AssertRowsAsync(orders: "ID-after ID-before");
    }

    protected static async Task<string[]> CommandAsync(ClientFolder folder, params string[] sources)
    {
        string[] libraries =
        [
            .. JavaProgram.Spring, "spring3-web", "servlet-api",
            "jetty9-http", "jetty9-io", "jetty9-security", "jetty9-server", "jetty9-servlet", "jetty9-util",
        ];
        return [.. await CompileAsync(folder, libraries, sources), "app.SpringApp"];
    }
}

[Trait("Category", "Long")]
[Needs($"{Tools} {Jars}/jetty9-server.jar")]
public sealed class SpringTests(Stage stage) : SpringTest(stage)
{
    protected override Task<string[]> PrepareAsync(ClientFolder folder) => CommandAsync(folder, "SpringApp.java");
}

/// <summary>Users of release 0.7.0 have a copy of its Ccr.java.</summary>
[Trait("Category", "Long")]
[Needs($"git {Tools} {Jars}/jetty9-server.jar")]
public sealed class SpringCopyTests(Stage stage) : SpringTest(stage)
{
    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        string[] files =
            ["samples/languages/frameworks/Ccr.java", "tests/Suites/Sidecar/Frameworks/apps/SpringApp.java"];
        foreach (string file in files)
        {
            ProcessResult old =
                await TestProcess.RunAsync("git", "-C", ThisBuild.RepositoryRoot, "show", $"045b0823:{file}");
            await File.WriteAllTextAsync(folder.PathOf(Path.GetFileName(file)), old.Output);
        }

        return await CommandAsync(folder, "Ccr.java", "SpringApp.java");
    }
}
