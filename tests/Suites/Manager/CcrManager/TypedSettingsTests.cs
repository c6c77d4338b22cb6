using System.Text;
using Ccr.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager.Tests;

/// <summary>The sections of AddCcrManager and AddEmbeddedCcrManager as people type them.</summary>
public sealed class TypedSettingsTests
{
    private readonly FakeLogger<CcrManagerService> _log = new();

    [Fact]
    public void DurationsAndSizesTakeUnits()
    {
        CcrManagerOptions options = Read("""
            "ActionTimeoutMs": "5s", "VoteTimeoutMs": "0,5 s", "RecoverBackoffMsMax": "2min", "BeginTimeoutMs": 70,
            "OutcomeRetentionMs": "1000h", "LogLimitBytes": "256MB", "TraceLimitBytes": "1.5GiB"
            """);
        Assert.Equal(
            [5_000, 500, 120_000, 70, 3_600_000_000, 256L << 20, 3L << 29],
            new[]
            {
                options.ActionTimeoutMs, options.VoteTimeoutMs, options.RecoverBackoffMsMax, options.BeginTimeoutMs,
                options.OutcomeRetentionMs, options.LogLimitBytes, options.TraceLimitBytes,
            });
        Assert.Empty(_log.Lines());
    }

    [Theory]
    [InlineData("ActionTimeoutMs", "60,000", "without separators (60000)")]
    [InlineData("ActionTimeoutMs", "00:05", "such as 500ms, 2s")]
    [InlineData("ActionTimeoutMs", "256MB", "such as 500ms, 2s")]
    [InlineData("ActionTimeoutMs", "1,500s", "write 1500s or 1.500s")]
    [InlineData("ActionTimeoutMs", "1000h", "the limit is 2147483647 milliseconds")]
    [InlineData("LogLimitBytes", "256M", "such as 512MiB, 256MB")]
    [InlineData("Lanes", "2s", "write a whole number")]
    [InlineData("Trace", "yes", "write true or false")]
    public void AValueThatCannotBeReadIsRejectedWithTheRightForm(string key, string value, string form)
    {
        string message = Assert.Throws<InvalidOperationException>(() => Read($"\"{key}\": \"{value}\"")).Message;
        Assert.Contains($"Ccr:{key}", message);
        Assert.Contains(form, message);
    }

    [Theory]
    [InlineData(""" "Peers": "osaka=h:1" """, """write "Peers": { "NAME": "HOST:PORT" }""")]
    [InlineData(""" "Peers": { "osaka": { "Host": "h", "Port": 1 } } """, "write \"osaka\": \"HOST:PORT\"")]
    [InlineData(""" "Peers": [ { "Name": "osaka" } ] """, "Ccr:Peers is a list")]
    [InlineData(""" "Peers": [ "h:1" ] """, "Ccr:Peers is a list")]
    [InlineData(""" "Peers": { "osaka": "h:port" } """, "write HOST:PORT")]
    [InlineData(""" "Listen": [ "127.0.0.1:1" ] """, "write \"Listen\": \"127.0.0.1:7400\"")]
    [InlineData(""" "ActionTimeoutMs": [ 5000 ] """, "write \"ActionTimeoutMs\": NUMBER")]
    [InlineData(""" "ActionTimeoutMs": "" """, "is empty")]
    [InlineData(""" "Lnes": 2 """, "did you mean Lanes?")]
    [InlineData(""" "Access": { "Grup": "ccr" } """, "did you mean Group?")]
    [InlineData(""" "Access": { "Serve": [ "ledger" ] } """, "ledger, @dba")]
    [InlineData(""" "Access": "ccr" """, "Ccr:Access is a single value")]
    public void WhatIsIgnoredGetsAWarningWithTheRightForm(string json, string form)
    {
        Assert.Equal(60_000, Read(json).ActionTimeoutMs);
        Assert.StartsWith("Warning", Assert.Single(_log.Lines(), line => line.Contains(form)));
    }

    [Theory]
    [InlineData("tokyo.example.com:7400", "tokyo.example.com", 1)]
    [InlineData("https://tokyo.example.com/", "tokyo.example.com", 1)]
    [InlineData("[2001:db8::1]:7400", "2001:db8::1", 1)]
    [InlineData("2001:db8::1", "2001:db8::1", 0)]
    public void TheHostIsAnnouncedWithoutSchemeAndPort(string typed, string host, int warnings) =>
        Assert.Equal((host, warnings), (Read($"\"Host\": \"{typed}\"").Host, _log.Lines().Length));

    [Theory]
    [InlineData("osaka", "tcp://h:1", "osaka=h:1", 1)]
    [InlineData("osaka", "http://h:1/", "osaka=h:1", 1)]
    [InlineData("osaka", "[::1]:1", "osaka=[::1]:1", 0)]
    [InlineData("osaka", "::1:7400", "osaka=::1:7400", 0)]
    [InlineData("KYOTO", "h:1", "kyoto=h:1", 0)]
    [InlineData("SHOP_1", "h:1", "shop-1=h:1", 0)]
    public void APeerIsTakenAsItWasMeant(string name, string address, string meant, int warnings)
    {
        (string key, string value) = Assert.Single(Read($$""" "Peers": { "{{name}}": "{{address}}" } """).Peers);
        Assert.Equal((meant, warnings), ($"{key}={value}", _log.Lines().Length));
    }

    [Fact]
    public void CapitalsInAPeersNameAreNamedAsTheCause() => Assert.Contains(
        "write osaka",
        Assert.Throws<OptionsValidationException>(() => Read(""" "Peers": { "Osaka": "h:1" } """)).Message);

    [Fact]
    public async Task AnEmbeddedManagerReadsBothOfItsSectionsTheSameWay()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("ccr-t");
        using (IHost host = HostOf(all => all.AddEmbeddedCcrManager(options => options.Root = root.FullName), """
            "CcrEmbedded": { "Application": "shop", "QuietMs": "2s", "SlotMax": 3 },
            "Ccr": { "AllowVolatileDirectory": true, "LogLimitBytes": "64MB", "Node": "tokyo" }
            """))
        {
            await host.StartAsync();
            Assert.Equal(2_000, host.Services.GetRequiredService<IOptions<EmbeddedCcrManagerOptions>>().Value.QuietMs);
            await host.StopAsync();
        }

        root.Delete(recursive: true);
        Assert.Single(_log.Lines(), line => line.Contains("did you mean SlotsMax?"));
        Assert.Single(_log.Lines(), line => line.Contains("Ccr:Node is ignored"));
    }

    private CcrManagerOptions Read(string json)
    {
        using IHost host = HostOf(
            services => services.AddCcrManager(), $$""" "Ccr": { "Node": "tokyo", "Data": "/x", {{json}} } """);
        return host.Services.GetRequiredService<IOptions<CcrManagerOptions>>().Value;
    }

    private IHost HostOf(Action<IServiceCollection> add, string json)
    {
        HostApplicationBuilder builder = new(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($"{{ {json} }}")));
        builder.Logging.ClearProviders().AddProvider(new FakeLoggerProvider(_log.Collector));
        add(builder.Services);
        return builder.Build();
    }
}
