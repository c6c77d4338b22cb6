namespace Ccr.TestApp.CommitWays;

/// <summary>The way "web": each HTTP request is one transaction, over two databases or with "ccr-service".</summary>
internal static class WebShop
{
    public static async Task RunAsync(string orders, string stock, Uri service, string address)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls(address);
        builder.Services.AddRouting().AddHttpClient().AddCcr(setup => setup.UseName("web")
            .AddPostgreSql("orders", orders).AddPostgreSql("stock", stock).AddService("depot", $"{service}"));
        await using WebApplication app = builder.Build();
        CcrRuntime ccr = app.Services.GetRequiredService<CcrRuntime>();
        using HttpClient http = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        Func<int, Task> both = new WithCcr(ccr).Named("ccr-run");
        app.MapPost("/databases/{row:int}", (int row) => both(row));
        app.MapPost("/service/{row:int}", (int row) => ccr.RunAsync(async cancel =>
        {
            await Work.UpdateAsync(await ccr.OpenAsync("orders", cancel), row);
            await Services.PostAsync(http, new Uri(service, $"{row}"));
        }));
        await app.StartAsync();
        await Console.Out.WriteLineAsync("ready");
        await app.WaitForShutdownAsync();
    }
}
