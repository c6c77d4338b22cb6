using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The node does not say whether it can recover the program's database.</summary>
[Trait("Category", "Integration")]
public sealed class UncheckedHealthTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(false, HealthStatus.Degraded, "add the user to Access:Look")]
    [InlineData(true, HealthStatus.Unhealthy, "The manager does not serve it")]
    public async Task What_could_not_be_checked_is_not_healthy(bool mayLook, HealthStatus status, string why)
    {
        Db orders = await DatabaseAsync("orders");
        await using FrameListener node =
            FrameListener.Start("unix:" + new NodeLayout(Folder).ManagerSocket, new NodeWithoutDatabases(mayLook));
        using IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.UseNode(Folder).AddPostgreSql("orders", orders.Text)));
        await host.StartAsync();

        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

        Assert.Equal(status, report.Status);
        Assert.Contains(why, report.Entries["ccr"].Description);
    }

    /// <summary>Answers as a node does after its operator has removed the database.</summary>
    private sealed class NodeWithoutDatabases(bool mayLook) : IFrameSink
    {
        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
        {
            Refusal denied = new(RefusalCode.NotPermitted, "This user may not do that.");
            connection.Send(SessionMessage.Decode(frame, out BerStatus _) switch
            {
                Hello { Role: SessionRole.Operator } when !mayLook => new RequestRefused(0, denied),
                Hello => Welcomes.Of(new ManagerIdentity(NodeName.Parse("tokyo"), new LogIdentity(7), 3)),
                AskHealth ask => new NodeHealth(ask.Reference, "tokyo", [], []),
                ScanDatabases scan => new Accomplished(scan.Reference, "This node has no databases."),
                RegisterDatabase register => new Accomplished(register.Reference, ""),
                var other => (SessionMessage)new RequestRefused((other as IReferenceMessage)?.Reference ?? 0, denied),
            });
            connection.Flush();
        }

        public void OnClosed(FramedConnection connection, string reason)
        {
            // Nothing is kept for a session.
        }
    }
}
