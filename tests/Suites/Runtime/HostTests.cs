using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>AddCcr in a generic host.</summary>
public sealed class HostTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task One_call_and_the_configuration_give_scopes_to_services_that_were_added_before()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        using IHost host = HostOf(
            services => services.AddHostedService<Early>().AddCcr(),
            [$"CCR:LOGFOLDER={Folder}/", "Ccr:NodeFolder=", .. orders.Settings, .. stock.Settings]);
        await host.StartAsync();
        await host.StopAsync();

        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        Assert.NotEmpty(Seen.Lines("Information Ccr.CcrManager"));
        Assert.DoesNotContain(
            Seen.Lines("Warning").Except(HostedPostgreSql.IsUsed ? Seen.Lines("WAL functions") : []),
            line => !line.Contains("container", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_second_call_adds_to_the_first_and_code_before_the_hosts_start_has_scopes()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.UseLog(Folder).AddPostgreSql("orders"))
                .AddCcr(ccr => ccr.AddPostgreSql("stock", stock.Text + ";enlist=TRUE")),
            $"ConnectionStrings:Orders={orders.Text}", "Ccr:Databases:STOCK:Connection=overruled");
        CcrRuntime ccr = host.Services.GetRequiredService<CcrRuntime>();

        await WriteAsync(ccr, 1, orders, stock with { Name = "Stock" });

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Same(ccr.Database("orders"), host.Services.GetRequiredKeyedService<XaDatabase>("orders"));
        Assert.Contains("mean orders", Assert.Throws<ArgumentException>(() => ccr.Database("ordres")).Message);
        Assert.Contains("TransactionScope", Assert.Throws<InvalidOperationException>(() => ccr.Open("stock")).Message);
    }

    [Fact]
    public async Task A_named_node_is_used_and_health_follows_it_and_the_databases()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        using IHost node = await StartNodeAsync();
        using IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.UseNode(Path.Combine(NodeFolder, "manager.sock"))),
            [.. orders.Settings, .. stock.Settings]);
        await host.StartAsync();
        await WriteAsync(host.Services.GetRequiredService<CcrRuntime>(), 1, orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal("tokyo", host.Services.GetRequiredService<CcrClient>().Manager!.Node.Value);
        Assert.Equal("Healthy ", await HealthAsync(host));

        stock.Gate.Shut();
        Assert.StartsWith("Unhealthy The database stock", await HealthAsync(host));
        stock.Gate.Open();
        await node.StopAsync();
        Assert.StartsWith("Unhealthy The manager", await HealthAsync(host));
        using IHost back = await StartNodeAsync();
        Assert.Equal("Healthy ", await HealthAsync(host));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Damage_degrades_the_health()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.UseLog(Folder)), [.. orders.Settings, .. stock.Settings]);
        await host.StartAsync();
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task writing = Task.Run(() => WriteAsync(host.Services.GetRequiredService<CcrRuntime>(), 1, orders, stock));
        await held;
        string name = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        await stock.AskAsync($"ROLLBACK PREPARED '{name}'");
        stock.Gate.Shut();
        stock.Gate.Open();
        await writing;

        await Until.TrueAsync(
            async () => (await HealthAsync(host))
                .StartsWith("Degraded A transaction has heuristic damage", StringComparison.Ordinal),
            "the damage shows");
    }

    private static async Task<string> HealthAsync(IHost host)
    {
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        return $"{report.Status} {report.Entries["ccr"].Description}";
    }

    private sealed class Early(CcrTransactions ccr) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => WriteAsync(1);

        public Task StopAsync(CancellationToken cancellationToken) => WriteAsync(2);

        private async Task WriteAsync(int row)
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await ccr.OpenAsync("orders"), row);
            await InsertAsync(await ccr.OpenAsync("stock"), row);
            scope.Complete();
        }
    }
}
