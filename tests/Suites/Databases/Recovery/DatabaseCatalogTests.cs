using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>The databases that all recovery in a process shares.</summary>
[Trait("Category", "Integration")]
public sealed class DatabaseCatalogTests
{
    [Fact]
    public async Task A_database_that_has_timed_out_is_not_waited_for_again()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        DatabasesOptions options = new() { Drivers = { ["postgresql"] = NpgsqlFactory.Instance } };
        options.Databases["stock"] = new() { Connection = $"Host={silent.LocalEndpoint};Username=ccr" };
        await using DatabaseCatalog catalog = options.Catalog;
        await Assert.ThrowsAsync<TimeoutException>(() => catalog[catalog.Configured[0]].ScanAsync(default));

        long began = Stopwatch.GetTimestamp();
        string[] errors = await catalog.AskAllAsync((database, late) => database.ScanAsync(late), default);

        Assert.StartsWith("stock: ", Assert.Single(errors), StringComparison.Ordinal);
        Assert.InRange(Stopwatch.GetElapsedTime(began), TimeSpan.Zero, DatabaseLimits.ConnectTimeout * 0.9);
    }
}
