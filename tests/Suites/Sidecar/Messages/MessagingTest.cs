using System.Collections.Concurrent;
using Ccr.Sidecar.Tests.Services;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar.Tests.Messages;

/// <summary>The sidecar "shop" has messages for itself, for the sidecar "billing", and for the .NET "depot".</summary>
[CollectionDefinition(nameof(Messaging))]
public sealed class Messaging : Deployment, ICollectionFixture<Messaging>
{
    public SidecarApp Shop { get; private set; } = null!;

    public SidecarApp Billing { get; private set; } = null!;

    public DotNetApp Depot { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        Depot = await StartDotNetAsync("depot", Serving("depot"));
        Billing = await StartSidecarAsync("billing", [.. Serving("billing"), "Sidecar:Messages=own"]);
        Shop = await StartSidecarAsync("shop", ["Sidecar:Messages=own", .. Calling(Billing), .. Calling(Depot)]);
    }
}

/// <summary>Each test begins with empty tables. The usual handler inserts its path as a row.</summary>
[Collection(nameof(Messaging))]
public abstract class MessagingTest(Messaging apps, ITestOutputHelper output) : IAsyncLifetime
{
    private int _logged;

    protected SidecarApp Shop => apps.Shop;

    protected SidecarApp Billing => apps.Billing;

    /// <summary>Each request that the usual handler has got.</summary>
    protected ConcurrentQueue<Received> Deliveries { get; } = [];

    public async ValueTask InitializeAsync()
    {
        _logged = Shop.Sidecar.Log.Length;
        await SqlAsync("DELETE FROM ccr.outbox_jobs; DELETE FROM ccr.outbox_calls");
        foreach (App app in apps.Apps)
        {
            await app.Server.ExecuteAsync("DELETE FROM ledger", app.Name);
            app.Handler = ReceiveAsync;
            app.Requests.Clear();
        }
    }

    public ValueTask DisposeAsync()
    {
        output.WriteLine(Shop.Sidecar.Log[_logged..]);
        return ValueTask.CompletedTask;
    }

    protected App Receiver(string name) => apps.Apps.Single(app => app.Name == name);

    protected async Task ReceiveAsync(Work work, HttpContext http)
    {
        using StreamReader body = new(http.Request.Body);
        await App.InsertAsync(work, http);
        Deliveries.Enqueue(new(
            App.IdOf(http), http.Request.Headers["ccr-message"], await body.ReadToEndAsync(),
            http.Request.ContentType));
    }

    /// <summary>Runs SQL in an ordinary session of the shop's database.</summary>
    protected Task<string> SqlAsync(string sql) => Shop.Server.ScalarAsync(sql, "shop");

    protected Task UntilAsync(string query, string value) =>
        Until.TrueAsync(async () => await SqlAsync(query) == value, $"{query} gives {value}", limitMs: 60_000);

    protected Task UntilEmptyAsync() =>
        UntilAsync("SELECT (SELECT count(*) FROM ccr.outbox_jobs) + (SELECT count(*) FROM ccr.outbox_calls)", "0");

    /// <summary>Waits until no message is left, and compares the committed rows of an application.</summary>
    protected async Task AssertRowsAsync(App app, string rows)
    {
        await UntilEmptyAsync();
        Assert.Equal(rows, await app.RowsAsync());
    }

    protected sealed record Received(string Path, string? Id, string Body, string? ContentType);
}
