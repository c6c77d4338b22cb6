using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>The password comes from the data source's provider, as a cloud's token does.</summary>
[Trait("Category", "Integration")]
public sealed class RecoveryLoginTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Password = "example";

    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    [Fact]
    public async Task The_embedded_manager_logs_in_as_the_application_does()
    {
        Db orders = await GuardedAsync("orders"), stock = await GuardedAsync("stock");
        await using (Worker worker = await Worker.StartAsync([
            $"Ccr:LogFolder={Folder}", $"Ccr:Databases:orders:Connection={orders.Text};Password={Password}",
            $"Ccr:Databases:stock:Connection={stock.Text};Password={Password}"]))
        {
            Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
            worker.Write(1, orders, stock);
            await held;
        }

        stock.Gate.Open();
        using IHost host = HostOf(services => services.AddCcr(ccr => ccr.UseLog(Folder)
            .AddPostgreSql("orders", orders.Text, UseToken).AddPostgreSql("stock", stock.Text, UseToken)));
        await host.StartAsync();

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal(HealthStatus.Healthy, (await HealthAsync(host)).Status);
        Assert.Empty(Seen.Lines("Error "));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_database_that_only_the_application_can_reach_is_an_error_and_unhealthy(bool usesNode)
    {
        Db orders = await GuardedAsync("orders");
        using IHost? node = usesNode ? await StartNodeAsync() : null;
        int sources = 0;
        using IHost host = HostOf(services => services.AddCcr(ccr =>
            (usesNode ? ccr.UseNode(NodeFolder) : ccr.UseLog(Folder)).AddPostgreSql("orders", orders.Text, source =>
            {
                if (sources++ == 0)
                {
                    UseToken(source);
                }
            })));
        await host.StartAsync();

        Assert.StartsWith("Error ", Assert.Single(Seen.Lines("but recovery cannot")));
        HealthReportEntry health = await HealthAsync(host);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("the database orders, but recovery cannot", health.Description);
        Assert.Contains("No password", health.Description);
    }

    private static void UseToken(NpgsqlDataSourceBuilder source) => source.UsePeriodicPasswordProvider(
        (_, _) => ValueTask.FromResult(Password), TimeSpan.FromMinutes(10), TimeSpan.FromSeconds(5));

    private static async Task<HealthReportEntry> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["ccr"];

    /// <summary>A database whose role needs a password.</summary>
    private async Task<Db> GuardedAsync(string name)
    {
        Db made = await DatabaseAsync(name);
        made = made with { User = $"guarded_{made.Own}" };
        string rules = Path.Combine(_cluster.DataFolder, "pg_hba.conf");
        await File.WriteAllTextAsync(
            rules, $"host all {made.User} 127.0.0.1/32 password\n{await File.ReadAllTextAsync(rules)}");
        await made.AskAsync($"CREATE ROLE {made.User} LOGIN PASSWORD '{Password}'; SELECT pg_reload_conf()");
        await Until.TrueAsync(
            async () =>
            {
                await using NpgsqlConnection connection = new($"{made.Text};Pooling=false");
                return await Record.ExceptionAsync(connection.OpenAsync) is NpgsqlException;
            },
            "the server asks for the password");
        return made;
    }
}
