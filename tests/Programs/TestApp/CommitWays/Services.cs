using Npgsql;

namespace Ccr.TestApp.CommitWays;

/// <summary>
/// A caller that updates orders, and a service that updates stock. The ways are "call" and "service", which commit
/// separately, "ccr-call" and "ccr-service", and those of <see cref="HandServices"/>. In a turn named "hot" or
/// "locked", all calls update one row.
/// </summary>
internal static class Services
{
    public static async Task RunAsync(string way, string orders, string stock, Uri address)
    {
        bool usesCcr = way.StartsWith("ccr", StringComparison.Ordinal);
        bool serves = way.EndsWith("service", StringComparison.Ordinal);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls(serves ? address.ToString() : "http://127.0.0.1:0");
        builder.Services.AddRouting().AddHttpClient();
        _ = !usesCcr ? null : builder.Services.AddCcr(setup => _ = serves
            ? setup.UseName($"depot{address.Port}").AddPostgreSql("stock", stock).ServeAs("depot")
            : setup.UseName($"shop{address.Port}").AddPostgreSql("orders", orders).AddService("depot", $"{address}"));
        await using WebApplication app = builder.Build();
        await using NpgsqlDataSource plain = NpgsqlDataSource.Create(serves ? stock : orders);
        CcrRuntime? ccr = app.Services.GetService<CcrRuntime>();
        app.MapPost("/{row:int}", async (int row) => await (ccr is null
            ? ByHand.OneAsync(plain, row)
            : Work.UpdateAsync(await ccr.OpenAsync("stock"), row)));
        app.MapPost("/locked/{row:int}", async (int row) =>
            await Work.LockAndUpdateAsync(await ccr!.OpenAsync("stock"), row));
        await (way == "hand-service" ? HandServices.ServeAsync(app, plain) : Task.CompletedTask);
        await app.StartAsync();
        using HttpClient http = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        Func<int, string, Task> transact = way == "hand-call" ? await HandServices.ConnectAsync(http, address, plain)
            : ccr is null ? (row, path) => ByHand.OneAsync(plain, row, _ => CallAsync(path)) : RunAsync;
        await Turns.ServeAsync(way, turn => row =>
            transact(row, turn switch { "hot" => "0", "locked" => "locked/0", _ => $"{row}" }));
        await app.StopAsync();

        Task RunAsync(int row, string path) => ccr.RunAsync(async cancel =>
        {
            await Work.UpdateAsync(await ccr.OpenAsync("orders", cancel), row);
            await CallAsync(path);
        });

        Task CallAsync(string path) => PostAsync(http, new Uri(address, path));
    }

    public static async Task PostAsync(HttpClient http, Uri address)
    {
        using HttpResponseMessage response = await http.PostAsync(address, null);
        response.EnsureSuccessStatusCode();
    }
}
