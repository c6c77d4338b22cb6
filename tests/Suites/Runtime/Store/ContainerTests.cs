using System.Net;
using System.Net.Sockets;
using Ccr.CcrManager.Replicas;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Probes, ports and the startup log of a replica in a container.</summary>
[Trait("Servers", "MariaDB")]
public sealed class ContainerTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData("ready", false)]
    [InlineData("ready", true)]
    [InlineData("serving", true)]
    public async Task A_probe_that_selects_a_tag_gets_only_the_readiness_check(string tag, bool namesTag)
    {
        using IHost host = HostOf(
            services => (namesTag ? services.AddHealthChecks().AddCcrReadiness(tag).Services : services).AddCcr(),
            [$"Ccr:LogFolder={Folder}"]);
        await host.StartAsync();

        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Tags.Contains(tag));

        Assert.Equal(["ccr-ready"], report.Entries.Keys);
        Assert.Equal(HealthStatus.Healthy, report.Status);
        await host.StopAsync();
    }

    [Fact]
    public void A_range_keeps_its_first_two_ports_for_their_uses_and_names_itself_when_it_is_full()
    {
        IPAddress own = IPAddress.Parse("127.0.75.1");
        PortRange ports = PortRange.Parse(" 27400 - 27403 ");
        int[] uses = [ports.Take(own, null), ports.Take(own, null), ports.Take(own, 0), ports.Take(own, 1)];
        TcpListener[] taken = [.. uses.Select(port => new TcpListener(own, port))];
        Array.ForEach(taken, listener => listener.Start());

        Exception? full = Record.Exception(() => ports.Take(own, PortRange.OfManager));

        Array.ForEach(taken, listener => listener.Dispose());
        Assert.Equal([27402, 27403, 27400, 27401], uses);
        Assert.Contains("Give Ccr:Ports more", Assert.IsType<IOException>(full).Message);
    }

    [Theory]
    [InlineData("7400")]
    [InlineData("7400-7401")]
    [InlineData("7419-7400")]
    [InlineData("0-100")]
    [InlineData("7400-70000")]
    public void A_wrong_range_is_rejected_with_an_example(string range) =>
        Assert.Contains("such as 7400-7419", Assert.Throws<IOException>(() => PortRange.Parse(range)).Message);

    [Fact]
    public async Task A_replica_without_a_temporary_directory_says_that_it_has_no_socket()
    {
        Db orders = await DatabaseAsync("orders");
        string? usual = Environment.GetEnvironmentVariable("TMPDIR");
        Environment.SetEnvironmentVariable("TMPDIR", "/proc/none");

        await Task.WhenAny(StartReplicaAsync(SettingsOf(orders)));

        Environment.SetEnvironmentVariable("TMPDIR", usual);
        Assert.Equal(["no socket"], Seen.Values(1, "Socket"));
    }
}
