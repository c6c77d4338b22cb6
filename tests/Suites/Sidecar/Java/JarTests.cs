using System.IO.Compression;
using Ccr.Sidecar.Tests.Support;
using static Ccr.Sidecar.Tests.Java.JavaProgram;

namespace Ccr.Sidecar.Tests.Java;

/// <summary>The programs of <see cref="JarTests"/>, which are compiled once.</summary>
public sealed class JarPrograms : IDisposable
{
    private Task<string[]>? _jdbc, _spring;

    public ClientFolder Folder { get; } = new("tests/Suites/Sidecar/Java/programs");

    public async Task<string[]> JdbcAsync() =>
        [.. await (_jdbc ??= CompileAsync(Folder, Jdbc, "JdbcCases.java")), "JdbcCases"];

    public async Task<string[]> SpringAsync()
    {
        string[] libraries = [.. Spring, "spring3-orm", "eclipselink", "eclipselink-jpa-2.1-spec"];
        return [.. await (_spring ??= CompileAsync(Folder, libraries, "SpringCases.java")), "SpringCases"];
    }

    public void Dispose() => Folder.Dispose();
}

/// <summary>The jar as a caller, with plain JDBC, with Spring's data sources, and with JPA.</summary>
[Trait("Category", "Long")]
[Needs($"{Tools} {Jars}/spring3-orm.jar {Jars}/eclipselink.jar")]
public sealed class JarTests(Servers servers, JarPrograms programs) : SidecarTest(servers), IClassFixture<JarPrograms>
{
    private const string MavenRepository = "/usr/share/maven-repo";

    [Fact]
    public async Task Plain_JDBC_commits_in_two_databases_or_in_none()
    {
        await Servers.Second.ExecuteAsync($"INSERT INTO ledger VALUES ('{Id}-taken')", "stock");
        string[] sale = [.. await programs.JdbcAsync(), "sale"];

        Assert.Equal("COMMITTED\n", (await RunAsync([.. sale, Id])).Output);
        Assert.Contains("duplicate key", (await RunAsync([.. sale, $"{Id}-taken"], exitCode: 1)).Error);
        Assert.Equal([Id], await IdsAsync("orders", Id));
        Assert.Equal([Id, $"{Id}-taken"], await IdsAsync("stock", Id));
    }

    /// <summary>In the first five, the pool's next user must get a connection that has left.</summary>
    [Theory]
    [InlineData("connection", "FAILED\nThe work has failed.", "ID-kept")]
    [InlineData("statement", "FAILED\nThe work has failed.", "ID-kept")]
    [InlineData("rows", "FAILED\nThe work has failed.", "ID-kept")]
    [InlineData("metadata", "FAILED\nThe work has failed.", "ID-kept")]
    [InlineData("uncommitted", "FAILED\nThe work has failed.", "ID-kept")]
    [InlineData("begun", "FAILED\nA connection cannot enter", "ID-kept")]
    [InlineData("manager", "FAILED\nFATAL: role \"ccr-unknown\"", "ID-kept")]
    [InlineData("future", "FAILED\nThe work has returned a java.util.concurrent.CompletableFuture", "")]
    [InlineData("retry", "FAILED\nCOMMITTED\nhook null\n", "ID-serializable")]
    [InlineData("interrupted", "COMMITTED\n", "ID-kept")]
    public async Task Plain_JDBC_keeps_only_the_right_rows(string name, string output, string rows)
    {
        Assert.StartsWith(output, (await RunAsync([.. await programs.JdbcAsync(), name, Id])).Output);
        Assert.Equal(rows, string.Join(' ', await IdsAsync("orders", Id)).Replace(Id, "ID"));
    }

    /// <summary>One case has the EntityManager of open-in-view, and the other has the second-level cache.</summary>
    [Theory]
    [InlineData("view")]
    [InlineData("cache")]
    public async Task JPA_forgets_the_entities_of_a_failed_attempt(string name)
    {
        await Servers.First.ExecuteAsync(
            $"CREATE TABLE IF NOT EXISTS balances (id text, balance int); INSERT INTO balances VALUES ('{Id}', 100)",
            "orders");

        ProcessResult result = await RunAsync([.. await programs.SpringAsync(), name, Id]);

        Assert.Equal("hook after attempt 2\nbalance 90\n", result.Output);
        Assert.Equal(
            "90", await Servers.First.ScalarAsync($"SELECT balance FROM balances WHERE id = '{Id}'", "orders"));
    }

    [Theory]
    [InlineData("lazy")]
    [InlineData("aware")]
    public async Task A_data_source_in_front_of_another_keeps_Spring_s_own_transactions(string name)
    {
        await RunAsync([.. await programs.SpringAsync(), name, Id]);

        Assert.Equal([$"{Id}-1", $"{Id}-2"], await IdsAsync("orders", Id));
    }

    [Theory]
    [InlineData("template")]
    [InlineData("manager")]
    [InlineData("singleton")]
    public async Task A_data_source_that_cannot_join_stops_the_start(string name) => Assert.Contains(
        "cannot join the data source of the bean 'hidden'",
        (await RunAsync([.. await programs.SpringAsync(), name], exitCode: 1)).Error);

    /// <summary>Debian has no R2DBC. The jar looks only for the file of the driver's class.</summary>
    [Fact]
    public async Task A_driver_that_cannot_join_stops_the_start()
    {
        string driver = programs.Folder.PathOf("r2dbc/io/r2dbc/postgresql");
        await File.WriteAllTextAsync($"{Directory.CreateDirectory(driver)}/PostgresqlConnectionFactory.class", "");

        foreach (string[] program in (string[][])[await programs.JdbcAsync(), await programs.SpringAsync()])
        {
            ProcessResult result = await RunAsync([.. program[..^2], $"{program[^2]}:r2dbc", program[^1], "start"], 1);
            Assert.Contains("cannot join the driver io.r2dbc", result.Error);
        }
    }

    [Fact]
    [Needs("mvn /usr/share/doc/libmaven-install-plugin-java/copyright")]
    public async Task Maven_installs_the_jar_by_its_own_pom()
    {
        string jar = await LanguagePackage.BuildAsync("jar"), repository = programs.Folder.PathOf("repository");
        string plugin = Path.GetFileName(
            Directory.GetDirectories($"{MavenRepository}/org/apache/maven/plugins/maven-install-plugin").Max()!);
        await TestProcess.RunAsync("cp", "-Rs", MavenRepository, repository);

        await programs.Folder.Command(
            "mvn", "--offline", $"-Dmaven.repo.local={repository}", $"-Dfile={jar}",
            $"org.apache.maven.plugins:maven-install-plugin:{plugin}:install-file").RunAsync();

        string version = Path.GetFileNameWithoutExtension(jar)["ccr-client-".Length..];
        await using ZipArchive installed =
            await ZipFile.OpenReadAsync($"{repository}/ccr/ccr-client/{version}/{Path.GetFileName(jar)}");
        Assert.NotNull(installed.GetEntry("META-INF/LICENSE"));
        using StreamReader imports = new(await installed
            .GetEntry("META-INF/spring/org.springframework.boot.autoconfigure.AutoConfiguration.imports")!.OpenAsync());
        Assert.NotNull(installed.GetEntry($"{(await imports.ReadLineAsync())!.Replace('.', '/')}.class"));
    }

    private Task<ProcessResult> RunAsync(string[] words, int exitCode = 0) =>
        programs.Folder.Command(Shop, words).RunAsync(exitCode);
}
