using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>The sidecar "shop" and the .NET "till" call the sidecar "billing", which calls the .NET "depot".</summary>
[CollectionDefinition(nameof(Chain))]
public sealed class Chain : Deployment, ICollectionFixture<Chain>
{
    public SidecarApp Shop { get; private set; } = null!;

    public DotNetApp Till { get; private set; } = null!;

    public SidecarApp Billing { get; private set; } = null!;

    public DotNetApp Depot { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        Depot = await StartDotNetAsync("depot", Serving("depot"));
        Billing = await StartSidecarAsync("billing", [.. Serving("billing"), .. Calling(Depot)]);
        Shop = await StartSidecarAsync("shop", Calling(Billing));
        Till = await StartDotNetAsync("till", Calling(Billing));
    }
}

/// <summary>Each test begins with empty tables and the usual handlers.</summary>
[Collection(nameof(Chain))]
public abstract class ChainTest(Chain chain, ITestOutputHelper output) : IAsyncLifetime
{
    private (int Shop, int Billing) _logged;

    protected SidecarApp Shop => chain.Shop;

    protected SidecarApp Billing => chain.Billing;

    protected DotNetApp Depot => chain.Depot;

    public async ValueTask InitializeAsync()
    {
        _logged = (Shop.Sidecar.Log.Length, Billing.Sidecar.Log.Length);
        foreach (App app in chain.Apps)
        {
            await app.Server.ExecuteAsync("DELETE FROM ledger; UPDATE counter SET n = 0", app.Name);
            app.Handler = App.InsertAsync;
            app.Requests.Clear();
        }
    }

    public ValueTask DisposeAsync()
    {
        output.WriteLine($"shop: {Shop.Sidecar.Log[_logged.Shop..]}");
        output.WriteLine($"billing: {Billing.Sidecar.Log[_logged.Billing..]}");
        return ValueTask.CompletedTask;
    }

    /// <param name="name">"shop" or "till".</param>
    protected App Caller(string name) => chain.Apps.Single(app => app.Name == name);

    /// <summary>Inserts the row "order", and then does the work.</summary>
    protected static Task<Ending> OrderAsync(App caller, Func<Work, Task> then, int retries = 3) => caller.RunAsync(
        async work =>
        {
            await work.InsertAsync("order");
            await then(work);
        },
        retries);

    /// <summary>Completes when the sidecar has closed the connection of this request.</summary>
    protected static Task AbortedAsync(HttpContext http)
    {
        TaskCompletionSource aborted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        http.RequestAborted.Register(aborted.SetResult);
        return aborted.Task;
    }

    protected async Task AssertRowsAsync(App caller, string ofCaller, string ofBilling) =>
        Assert.Equal((ofCaller, ofBilling), (await caller.RowsAsync(), await Billing.RowsAsync()));
}
