using Ccr.CcrManager;
using Ccr.Http;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.Runtime.Tests;

/// <summary>Programs that use the options and the managers directly.</summary>
public sealed class ReloadedOptionsTests
{
    [Fact]
    public void A_monitor_sees_the_reloaded_configuration_in_every_section()
    {
        IConfigurationRoot configuration = Of(
            "Ccr:Node=tokyo", "Ccr:Data=/data", "CcrEmbedded:Root=/data", "CcrEmbedded:Application=shop");
        using ServiceProvider services = new ServiceCollection().AddSingleton<IConfiguration>(configuration)
            .AddCcrManager().AddEmbeddedCcrManager().AddCcrDatabases().AddCcrService().BuildServiceProvider();
        Assert.DoesNotContain(7_000, Values());

        foreach (string key in (string[])
            ["Ccr:VoteTimeoutMs", "Ccr:ScanIntervalMs", "CcrEmbedded:QuietMs", "CcrService:RequestWaitMs"])
        {
            configuration[key] = "7s";
        }

        configuration.Reload();
        Assert.Equal([7_000, 7_000, 7_000, 7_000], Values());

        int[] Values() =>
        [
            Now<CcrManagerOptions>().VoteTimeoutMs, Now<DatabasesOptions>().ScanIntervalMs,
            Now<EmbeddedCcrManagerOptions>().QuietMs, Now<CcrServiceOptions>().RequestWaitMs,
        ];

        T Now<T>() => services.GetRequiredService<IOptionsMonitor<T>>().CurrentValue;
    }

    [Fact]
    public async Task An_embedded_manager_that_is_constructed_directly_takes_units_and_warns()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("ccr-own-");
        using Observer seen = new();
        using IHost host = Host.CreateEmptyApplicationBuilder(null).Build();
        int timeoutMs = 0;
        EmbeddedCcrManagerOptions options = new()
        {
            Root = root.FullName,
            Application = "shop",
            ConfigureManager = manager => timeoutMs = manager.VoteTimeoutMs,
        };
        await using (EmbeddedCcrManager manager = new(
            Options.Create(options), host.Services.GetRequiredService<IHostApplicationLifetime>(),
            seen.CreateLogger<EmbeddedCcrManager>(), TimeProvider.System,
            configuration: Of("Ccr:VoteTimeoutMs=7s", "Ccr:Lane=2")))
        {
            await manager.StartAsync(default);
        }

        root.Delete(recursive: true);
        Assert.Equal(7_000, timeoutMs);
        Assert.Single(seen.Lines("did you mean Lanes?"));
    }

    private static IConfigurationRoot Of(params string[] settings) => new ConfigurationBuilder().AddInMemoryCollection(
        settings.Select(one => one.Split('=')).ToDictionary(pair => pair[0], string? (pair) => pair[1])).Build();
}
