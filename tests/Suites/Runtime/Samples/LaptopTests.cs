using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The Compose file and the AppHost, as far as they work without a container engine.</summary>
[Trait("Category", "Long")]
public sealed class LaptopTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private static readonly string Deploy = Path.Combine(ThisBuild.RepositoryRoot, "deploy");

    [Fact]
    public async Task Servers_with_the_settings_and_the_SQL_of_the_Compose_file_suit_Ccr()
    {
        JsonNode services = JsonNode.Parse((await TestProcess.RunAsync(
            Prerequisites.Find("docker-compose/bin/docker-compose"), "-f", $"{Deploy}/compose/compose.yaml", "config",
            "--format", "json")).Output)!["services"]!;
        string[] SettingsOf(string name) => [.. services[name]!["command"]!.AsArray().Select(one => $"{one}"[2..])];
        await using PostgreSqlCluster postgres = await PostgreSqlCluster.StartNewAsync(SettingsOf("postgres"));
        await using MariaDbInstance maria = await MariaDbInstance.StartNewAsync(SettingsOf("mariadb"));
        foreach (string statement in await File.ReadAllLinesAsync($"{Deploy}/compose/postgres.sql"))
        {
            await postgres.ExecuteAsync(statement);
        }

        await maria.ExecuteAsync(await File.ReadAllTextAsync($"{Deploy}/compose/mariadb.sql"));
        await maria.ExecuteAsync("CREATE TABLE t (id int)", "stock");
        const string Login = "Host=127.0.0.1;Username=shop;Password=shop";
        IHost host = await StartReplicaAsync(["Ccr:Application=shop"], ccr => ccr
            .AddPostgreSql("orders", $"{Login};Database=orders;Port={postgres.Port}")
            .AddMariaDb("stock", $"{Login};Database=stock;Port={maria.Port}"));
        CcrRuntime ccr = host.Services.GetRequiredService<CcrRuntime>();

        await ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(await ccr.OpenAsync("orders", cancel), "CREATE TABLE t (id int)");
            await ExecuteAsync(await ccr.OpenAsync("stock", cancel), "INSERT INTO t VALUES (1)");
        });

        Assert.Equal("1", await maria.ScalarAsync("SELECT id FROM t", "stock"));
        Assert.Equal("Healthy", await HealthAsync(host));
        await StopReplicasAsync();
    }

    [Fact]
    public async Task The_AppHost_gives_the_shop_both_databases_and_allows_prepared_transactions()
    {
        string manifest = Path.Combine(Folder, "manifest.json");
        string build = Directory.CreateDirectory(Path.Combine(ThisBuild.Artifacts, "aspire")).FullName;

        await new TestCommand(
            "dotnet", "run", $"{Deploy}/aspire/apphost.cs", "--disable-build-servers", "--", "--publisher", "manifest",
            "--output-path", manifest)
        {
            Environment = { ["CCR_ARTIFACTS"] = build, ["XDG_DATA_HOME"] = build },
        }.RunAsync();

        JsonNode resources = JsonNode.Parse(await File.ReadAllTextAsync(manifest))!["resources"]!;
        Assert.Contains("max_prepared_transactions=300", $"{resources["postgres"]!["args"]}");
        Assert.NotNull(resources["shop"]!["env"]!["ConnectionStrings__orders"]);
        Assert.NotNull(resources["shop"]!["env"]!["ConnectionStrings__stock"]);
    }
}
