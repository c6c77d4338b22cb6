using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Ccr.Resources.Databases.Tests;

/// <summary>The section for databases, as people type it.</summary>
public sealed class SettingsTests
{
    [Theory]
    [InlineData("Ccr:Databasse:orders:Kind", "mysql", "did you mean Databases?")]
    [InlineData("Ccr:Databases:orders:Knid", "mysql", "'Ccr:Databases:orders:Knid': did you mean Kind?")]
    [InlineData("Ccr:Databases:orders:Password", "x", "there are Kind, Connection, Driver, Path")]
    [InlineData("Ccr:Databases:orders:Kind", "postgers", "'postgers' is no kind of database: did you mean postgresql?")]
    [InlineData("Ccr:Databases:stock", "Host=/run", "Ccr:Databases:stock is a string")]
    [InlineData("Ccr:Databases:stock:Kind", "mysql", "Ccr:Databases:stock has no Connection")]
    [InlineData("Ccr:ScanIntervalMs", "0", "ScanIntervalMs is 0")]
    [InlineData("Ccr:ScanIntervalMs", "-2", "ScanIntervalMs is -2")]
    [InlineData("Ccr:BranchesExpected", "0", "BranchesExpected is 0")]
    public void WhatNobodyWouldReadIsRefusedWithTheNearestWord(string key, string value, string expected)
    {
        OptionsValidationException refused = Assert.Throws<OptionsValidationException>(() => Read((key, value)));
        Assert.Contains(refused.Failures, one => one.Contains(expected, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("PostgreSQL", "postgresql")]
    [InlineData("Npgsql", "postgresql")]
    [InlineData(" postgres ", "postgresql")]
    [InlineData("MariaDB", "mysql")]
    [InlineData("MYSQL", "mysql")]
    [InlineData("oracle", null)]
    public void AKindHasItsUsualNamesInAnyCase(string text, string? kind) =>
        Assert.Equal(kind, new DatabaseKinds().Find(text)?.Name);

    [Fact]
    public void KeysAreReadInAnyCaseBesideThoseOfAnEmbeddedManager()
    {
        DatabasesOptions options = Read(
            ("ccr:databases:stock:KIND", "MariaDb"), ("CCR:Databases:stock:connection", "Server=/run"),
            ("Ccr:Node", "tokyo"), ("Ccr:scanintervalms", "-1"));
        DatabaseOptions stock = options.Databases["stock"];
        Assert.Equal(("MariaDb", "Server=/run"), (stock.Kind, stock.Connection));
        Assert.Equal(Timeout.Infinite, options.ScanIntervalMs);
    }

    [Fact]
    public async Task AManagerDoesNotStartOnSuchSettings()
    {
        OptionsValidationException refused = await Assert.ThrowsAsync<OptionsValidationException>(
            () => TestNode.StartNewAsync(
                options => options.Databases["orders"] = new DatabaseOptions { Kind = "oracle" }));
        Assert.Contains("'oracle' is no kind", refused.Message, StringComparison.Ordinal);
    }

    private static DatabasesOptions Read(params (string Key, string Value)[] settings)
    {
        Dictionary<string, string?> all = new(StringComparer.OrdinalIgnoreCase)
        {
            ["Ccr:Databases:orders:Connection"] = "Host=/run",
        };
        foreach ((string key, string value) in settings)
        {
            all[key] = value;
        }

        ServiceCollection services = new();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(all).Build());
        services.AddCcrDatabases();
        using ServiceProvider provider = services.BuildServiceProvider();
        return provider.GetRequiredService<IOptions<DatabasesOptions>>().Value;
    }
}
