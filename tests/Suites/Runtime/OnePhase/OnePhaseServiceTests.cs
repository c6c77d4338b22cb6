using Ccr.Client;
using Ccr.Resources.Files;
using Ccr.Resources.Xa;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>In a transaction with a service or a file Server, a one-phase database may only be read.</summary>
[Trait("Category", "Long")]
public sealed class OnePhaseServiceTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    private int _requests;
    private Exception? _rejection;

    [Fact]
    public async Task Writes_are_rejected_on_both_sides_and_reads_are_not()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using WebApplication depot = await ServeAsync(stock);
        using IHost shop = HostOf(
            services => services.AddHttpClient().AddCcr(),
            [.. SettingsOf(orders), .. CartIn(Cart), $"Ccr:Services:depot={depot.Urls.Single()}"]);
        await shop.StartAsync();
        CcrRuntime ccr = CcrOf(shop);
        using HttpClient http = shop.Services.GetRequiredService<IHttpClientFactory>().CreateClient();

        await RunAsync(() => OpenAsync(BranchMode.ReadOnly), () => CallAsync("read/1"));
        int before = _requests;
        await RejectedAsync(
            () => RunAsync(() => OpenAsync(BranchMode.ReadWrite), () => CallAsync("read/2")), "cart", "depot");
        Assert.Equal(before, _requests);
        await RejectedAsync(
            () => RunAsync(() => CallAsync("read/2"), () => OpenAsync(BranchMode.ReadWrite)), "cart", "depot");
        await RejectedAsync(() => RunAsync(() => CallAsync("write"), () => Task.CompletedTask), "cart", "one-phase");

        Assert.IsType<CcrRefusedException>(_rejection);
        await AssertEndedAsync(1, isThere: true, stock);
        await AssertEndedAsync(2, isThere: false, stock);
        await Task.WhenAll(shop.StopAsync(), depot.StopAsync());

        Task OpenAsync(BranchMode mode) => ccr.OpenAsync("cart", mode).AsTask();

        async Task CallAsync(string path) => (await http.PostAsync($"{depot.Urls.Single()}/{path}", null)).Dispose();

        Task RunAsync(Func<Task> first, Func<Task> second) => ccr.RunAsync(async _ =>
        {
            await first();
            await second();
        });
    }

    [Fact]
    public async Task A_file_Server_is_rejected_in_either_order_unless_the_database_is_only_read()
    {
        string root = Directory.CreateDirectory(Path.Combine(Folder, "documents")).FullName;
        using IHost host = HostOf(
            services => services.AddCcr().AddCcrFiles(server => (server.Node, server.Data, server.Name, server.Root) =
                ("shop-1", Path.Combine(UsualRoot, "shop-1"), "documents", root)),
            ["Ccr:Application=shop", .. CartIn(Cart)]);
        await host.StartAsync();
        CcrRuntime ccr = CcrOf(host);
        await using CcrFiles files = new();

        await ccr.RunAsync(async cancel =>
        {
            await ccr.OpenAsync("cart", BranchMode.ReadOnly, cancel);
            await WriteFileAsync("kept");
        });
        await BothAsync(WriteCartAsync, () => WriteFileAsync("lost"));
        await BothAsync(() => WriteFileAsync("lost"), WriteCartAsync);
        await using (AtomicAction action = await ccr.Client.TransOpenAsync(["documents"]))
        {
            await RejectedAsync(async () => await action.OpenAsync(ccr.Database("cart")), "cart", "documents");
        }

        await host.StopAsync();
        Assert.Equal("kept", await File.ReadAllTextAsync(Path.Combine(root, "receipt")));
        Assert.Null(RowsOf(Cart));

        async Task WriteCartAsync() => await InsertAsync(await ccr.OpenAsync("cart"), 1);

        async Task WriteFileAsync(string text)
        {
            await CcrAmbient.Action!.TransOpenSubAsync("documents");
            await files.ReplaceTextAsync(CcrAmbient.Action, "documents", "receipt", text);
        }

        Task BothAsync(Func<Task> first, Func<Task> second) => Assert.ThrowsAsync<CcrRolledBackException>(
            () => ccr.RunAsync(async _ =>
            {
                await first();
                await RejectedAsync(second, "cart", "documents", "after the commit");
            }));
    }

    private async Task<WebApplication> ServeAsync(Db stock)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new()
        {
            Args = ["Ccr:Application=depot", "Ccr:ServeAs=depot", .. stock.Settings, .. CartIn(CreateFile("depot"))],
        });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr();
        WebApplication app = builder.Build();
        app.MapPost("/read/{row}", async (int row, CcrRuntime ccr) =>
        {
            Interlocked.Increment(ref _requests);
            await (await ccr.OpenAsync("cart", BranchMode.ReadOnly)).QueryAsync("SELECT * FROM t");
            await InsertAsync(await ccr.OpenAsync("stock"), row);
        });
        app.MapPost("/write", async Task (CcrRuntime ccr) =>
            _rejection = await Record.ExceptionAsync(async () => await ccr.OpenAsync("cart")));
        await app.StartAsync();
        return app;
    }
}
