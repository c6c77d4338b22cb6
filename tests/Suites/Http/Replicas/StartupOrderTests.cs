using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Http.Tests;

/// <summary>A replica listens where it announces, whether it or its database starts first.</summary>
[Trait("Category", "Integration")]
public sealed class StartupOrderTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private readonly PostgreSqlCluster _cluster = world.Cluster;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Links_and_forwarded_requests_reach_every_replica(bool isDatabaseLate)
    {
        using TcpProxy gate = new(_cluster.Port) { Refuses = isDatabaseLate };
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        string[] settings =
        [
            "--Ccr:Listen=127.0.0.2:0", "--Ccr:RecoveryTimeoutMs=500",
            $"--ConnectionStrings:own={_cluster.ConnectionString(Depot)};Host=127.0.0.1;Port={gate.Port}",
        ];
        WebApplication[] replicas = await Task.WhenAll(nginx.Ports.Select(port => StartServiceAsync(port, settings)));
        gate.Open();
        WebApplication caller = await StartCallerAsync(nginx.Address);

        await SellAsync(caller, nginx.Address, requests: 4);

        Assert.DoesNotContain(Log.Messages, line => line.Contains("could not be forwarded", StringComparison.Ordinal));
        await Task.WhenAll(replicas.Prepend(caller).Select(StopAsync));
    }

    [Fact]
    public async Task A_replica_that_announces_an_address_where_it_does_not_listen_says_so_and_takes_no_branch()
    {
        WebApplication service = await StartServiceAsync(settings: ["--Ccr:Host=192.0.2.1"]);
        using HttpClient http = new();
        using HttpRequestMessage discovery = new(HttpMethod.Post, $"{service.Urls.First()}/ccr-discovery");
        discovery.Headers.Add("ccr-discovery", "depot");

        using HttpResponseMessage response = await http.SendAsync(discovery);

        Assert.Equal(System.Net.HttpStatusCode.ServiceUnavailable, response.StatusCode);
        HealthReport health = await service.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Contains("announces 192.0.2.1", health.Entries["ccr"].Description);
        await Until.TrueAsync(
            () => Log.Messages.Any(line => line.Contains("announces 192.0.2.1", StringComparison.Ordinal)), "it logs");
    }
}
