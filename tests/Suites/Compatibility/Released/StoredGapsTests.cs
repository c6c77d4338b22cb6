using Ccr.Released.Tests;
using Ccr.Resources.Xa;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Compatibility.Tests.Released;

/// <summary>
/// Two applications of release 045b0823 have committed the sale "lost" while the standby of their second database was
/// down, and were killed. The gap of shop is open. A later process of till, which saw only another standby, has closed
/// its gap. The primary is lost.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredGapsTests
{
    private const string Gaps = "SELECT action FROM ccr.decisions WHERE action::text LIKE '636731%'";

    [Theory]
    [InlineData("shop", "orders", "stock", true)]
    [InlineData("till", "sales", "books", false)]
    public async Task The_promotion_of_the_standby_is_reported_as_damage(
        string application, string kept, string promoted, bool isOpen)
    {
        ServerArchive archive = new(ServerArchive.Eighth, StoredServer.PostgreSql);
        await using StoredServer server = await StoredServer.StartAsync(archive);
        await using StoredServer standby =
            await StoredServer.StartAsync(archive with { Data = "standby", Database = promoted, Port = 26504 });
        Assert.Equal(isOpen, StandbyGap.OfKey(new Guid(Assert.Single(await server.ReadAsync(Gaps, kept)))).IsOpen);
        Assert.Equal(["True"], await standby.ReadAsync("SELECT pg_promote()", promoted));
        Assert.Equal(["lost"], await server.SalesAsync(application, kept));
        Assert.Empty(await standby.SalesAsync(application, promoted));

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddCcr(
            ccr => standby.Configure(server.Configure(ccr, application, kept), application, promoted));
        using IHost host = builder.Build();
        await host.StartAsync();

        await HealthSaysAsync(host, $"A failover of {promoted}");
        await HealthSaysAsync(host, "heuristic damage");
        await Until.TrueAsync(async () => (await server.ReadAsync(Gaps, kept)).Count == 0, "the gap is deleted");
        await host.StopAsync();
    }

    private static Task HealthSaysAsync(IHost host, string text)
    {
        string said = "";
        return Until.TrueAsync(
            async () =>
            {
                HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
                said = $"{report.Entries["ccr"].Description}";
                return said.Contains(text, StringComparison.Ordinal);
            },
            () => $"The health check says: {said}", Wait.Limit * 4);
    }
}
