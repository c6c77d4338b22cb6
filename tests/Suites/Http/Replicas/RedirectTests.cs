using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>A response that is redirected, or read only in part, works or gets an error with advice.</summary>
[Trait("Category", "Integration")]
public sealed class RedirectTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private static readonly CcrRunOptions Once = new() { RetriesMax = 0 };

    [Fact]
    public async Task A_redirected_read_works_and_a_redirected_write_gets_advice()
    {
        int downloads = 0;
        WebApplication files =
            await StartWithoutCcrAsync(() => ++downloads == 1 ? Results.StatusCode(503) : Results.Text("file"));
        WebApplication bank = await StartAsync(
            [.. SettingsOf("bank", await NewDatabaseAsync()), "--Ccr:ServeAs=bank"], null,
            app => app.Map("/", () => CcrAmbient.Branch is null ? "outside" : "joined"));
        WebApplication depot = await StartServiceAsync(map: app =>
            app.MapPost("/moved/{row:int}", async (int row, string to, bool isPost, CcrRuntime ccr) =>
            {
                await (row > 0 ? InsertAsync(ccr, row) : Task.CompletedTask);
                return Results.Redirect(to, preserveMethod: isPost);
            }));
        WebApplication caller = await StartCallerAsync(
            new Uri(depot.Urls.First()), [$"--Ccr:Services:bank={bank.Urls.First()}"],
            builder => builder.Services.ConfigureHttpClientDefaults(
                client => client.AddStandardResilienceHandler(policy => policy.Retry.Delay = TimeSpan.Zero)));

        foreach ((WebApplication target, string body) in new[] { (files, "file"), (bank, "joined") })
        {
            (int written, int failed) = (NewRow(), NewRow());
            Assert.Equal(body, await PostAsync(0, target, isPost: false));
            Assert.Equal(body, await PostAsync(written, target, isPost: false));
            CcrRefusedException error =
                await Assert.ThrowsAsync<CcrRefusedException>(() => PostAsync(failed, target, isPost: true));

            Assert.Equal(target == files ? RefusalCode.EffectOutside : RefusalCode.NoSuchServer, error.Refusal.Code);
            Assert.Contains("AllowAutoRedirect", error.Message);
            await ExpectAsync(written, 0, 1);
            await ExpectAsync(failed, 0, 0);
        }

        Task<string> PostAsync(int row, WebApplication to, bool isPost) => CcrOf(caller).RunAsync(
            async cancel =>
            {
                using HttpResponseMessage response = await ClientOf(caller).PostAsync(
                    new Uri($"{depot.Urls.First()}/moved/{row}?isPost={isPost}&to={to.Urls.First()}"), null, cancel);
                return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancel);
            },
            Once);
    }

    [Fact]
    public async Task A_redirect_that_the_service_has_not_sent_rolls_back()
    {
        WebApplication login = await StartWithoutCcrAsync(() => Results.Text("sign in"));
        WebApplication depot = await StartServiceAsync();
        Gateways gateways = Keep(await Gateways.StartAsync(new Uri(depot.Urls.First())));
        Uri address = new(gateways.Addresses.First());
        WebApplication caller = await StartCallerAsync(address);
        await SellAsync(caller, address);
        gateways.Handle = async attempt =>
        {
            (await attempt.ForwardAsync()).Dispose();
            attempt.Http.Response.Redirect(login.Urls.First());
        };

        await Assert.ThrowsAsync<TransactionAbortedException>(
            () => CommitAsync(caller, row => AddAsync(caller, address, row)));

        await ExpectAsync(2, 0, 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_stream_that_the_caller_closes_early_is_named_as_the_cause(bool isErrorCaught)
    {
        WebApplication depot = await StartServiceAsync(map: app => app.MapGet("/", StreamAsync));
        Uri address = new(depot.Urls.First());
        WebApplication caller = await StartCallerAsync(address, add: builder => builder.Services
            .ConfigureHttpClientDefaults(client => client.ConfigurePrimaryHttpMessageHandler(
                () => new SocketsHttpHandler { MaxResponseDrainSize = 0 })));

        CcrException error = await Assert.ThrowsAnyAsync<CcrException>(() => CcrOf(caller).RunAsync(
            async cancel =>
            {
                await InsertAsync(CcrOf(caller), 1);
                await using Stream body = await ClientOf(caller).GetStreamAsync(address, cancel);
                await Until.TrueAsync(
                    async () => await AskAsync(Depot, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = "
                        + "'PgSleep' AND datname = current_database()") == "1",
                    "the statement runs");
            },
            Once));

        Assert.Contains("Read the response to its end", error.Message);

        async Task StreamAsync(HttpResponse response, CcrRuntime ccr, CancellationToken cancel)
        {
            DbConnection database = await ccr.OpenAsync("own", cancel);
            await response.WriteAsync("first", cancel);
            Task rest = database.ExecuteAsync(new CommandDefinition("SELECT pg_sleep(60)", cancellationToken: cancel));
            await (isErrorCaught ? Record.ExceptionAsync(() => rest).AsTask() : rest);
        }
    }

    private async Task<WebApplication> StartWithoutCcrAsync(Func<IResult> respond)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        WebApplication app = Keep(builder.Build());
        app.Map("/", respond);
        await app.StartAsync();
        return app;
    }
}
