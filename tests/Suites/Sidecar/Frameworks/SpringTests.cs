namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Ccr.java, with HikariCP, JdbcTemplate, RestTemplate and Jetty.</summary>
[Trait("Category", "Long")]
[Needs($"javac {Jars}/postgresql.jar {Jars}/HikariCP.jar {Jars}/jetty9-server.jar")]
[Needs($"{Jars}/spring3-jdbc.jar {Jars}/spring3-web.jar")]
public sealed class SpringTests(Stage stage) : FrameworkTest(stage)
{
    private const string Jars = "/usr/share/java";

    private static readonly string[] Libraries =
    [
        "postgresql", "HikariCP", "servlet-api", "commons-logging", "slf4j-api", "slf4j-nop",
        "jetty9-http", "jetty9-io", "jetty9-security", "jetty9-server", "jetty9-servlet", "jetty9-util",
        "spring3-aop", "spring3-beans", "spring3-context", "spring3-core", "spring3-expression", "spring3-jdbc",
        "spring3-transaction", "spring3-web",
    ];

    protected override int CommitHooks => 2;

    [Fact]
    public async Task A_connection_that_is_already_checked_out_joins_and_leaves()
    {
        await PostAsync(null, "held", "fail");

        await AssertRowsAsync(orders: "ID-after ID-before");
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        string path = string.Join(':', Libraries.Select(name => $"{Jars}/{name}.jar").Append("."));
        await folder.Command("javac", "-Xlint:all,-path,-serial", "-Werror", "-cp", path, "-d", ".", "Ccr.java")
            .RunAsync();
        await folder.Command("javac", "-cp", path, "-d", ".", "SpringApp.java").RunAsync();
        return ["java", "-cp", path, "app.SpringApp"];
    }
}
