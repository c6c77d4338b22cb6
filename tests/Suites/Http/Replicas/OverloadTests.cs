using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Grpc;
using Dapper;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>The retry budget: five retries for each service, at most three of them for one transaction.</summary>
[Trait("Category", "Integration")]
public sealed class OverloadTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private const string UntilBudgetIsEmpty = "4 3 1 1";

    [Fact]
    public async Task Timeouts_and_refusals_of_load_share_one_budget_that_commits_refill()
    {
        (WebApplication shop, Uri depot, Gateways gateway) = await StartBehindGatewayAsync();
        gateway.Handle = attempt => int.TryParse(attempt.Http.Request.Query["gateway"], out int status)
            ? Results.StatusCode(status).ExecuteAsync(attempt.Http)
            : attempt.PassAsync();
        Assert.Equal(UntilBudgetIsEmpty, await AttemptsAsync(shop, cancel => PostAsync(shop, depot, "shed", cancel)));

        foreach (string path in (string[])["used", "stall", "add/0?gateway=429", "add/0?gateway=503", "x?gateway=504"])
        {
            for (int commits = 0; commits < 10; commits++)
            {
                await CcrOf(shop).RunAsync(cancel => PostAsync(shop, depot, "none", cancel));
            }

            string attempts = await AttemptsAsync(shop, cancel => PostAsync(shop, depot, path, cancel), times: 2);
            Assert.Equal($"{path}: 2 1", $"{path}: {attempts}");
        }

        await ExpectAsync(0, 0, 0);
    }

    [Fact]
    public async Task Conflicts_lost_connections_and_outages_need_no_budget()
    {
        (WebApplication shop, Uri depot, Gateways gateway) = await StartBehindGatewayAsync();
        Func<Gateways.Attempt, Task> pass = gateway.Handle;
        (string Path, Func<Gateways.Attempt, Task> Gateway)[] failures =
        [
            ("conflict", pass), ("none", attempt => attempt.ReplaceAsync(502)),
            ("none", attempt => attempt.ReplaceAsync(0)),
            ("none", attempt => Results.StatusCode(503).ExecuteAsync(attempt.Http)), // also for discovery requests
        ];
        foreach ((string path, Func<Gateways.Attempt, Task> fail) in failures)
        {
            int attempts = 0;
            await CcrOf(shop).RunAsync(cancel =>
            {
                gateway.Handle = ++attempts < 6 ? fail : pass;
                return PostAsync(shop, depot, attempts < 6 ? path : "none", cancel);
            });

            Assert.Equal(6, attempts);
        }
    }

    [Fact]
    public async Task Options_can_ask_for_more_and_an_optional_call_outside_may_fail()
    {
        (WebApplication shop, Uri depot, _) = await StartBehindGatewayAsync();
        Task ShedAsync(CancellationToken cancel) => PostAsync(shop, depot, "shed", cancel);
        int attempts = 0;

        Assert.Equal("7", await AttemptsAsync(shop, ShedAsync, 1, new() { RetriesMax = 6 }));
        CcrRetryResult result = await CcrRetry.RunAsync(CcrOf(shop).Client, [], async (action, cancel) =>
        {
            using IDisposable entered = CcrAmbient.Enter(action);
            await Assert.ThrowsAsync<HttpRequestException>(() => ShedAsync(cancel));
        });
        Assert.Equal((2, "depot"), (result.Retries, result.Outcome.Refusal?.OverloadedService));
        Assert.Equal("3", await AttemptsAsync(shop, ShedAsync, 1, new() { ShouldRetry = (_, _) => ++attempts < 3 }));

        int row = NewRow();
        await CcrOf(shop).RunAsync(async cancel =>
        {
            await InsertAsync(CcrOf(shop), row);
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await Assert.ThrowsAsync<HttpRequestException>(() => ShedAsync(cancel));
            }
        });
        await ExpectAsync(row, 1, 0);
    }

    [Fact]
    public async Task An_overloaded_service_below_another_has_a_budget_of_its_own()
    {
        Uri bank = new((await StartAsync(
            [.. SettingsOf("bank", await NewDatabaseAsync()), "--Ccr:ServeAs=bank"], null, Map)).Urls.First());
        WebApplication depot = await StartServiceAsync(settings: [$"--Ccr:Services:bank={bank}"], map: app =>
        {
            Map(app);
            app.MapPost("/bank/{path}/{status:int}", async (string path, int status, CancellationToken cancel) =>
                await Record.ExceptionAsync(() => PostAsync(app, bank, path, cancel)) is null
                    ? Results.Ok()
                    : Results.StatusCode(status));
        });
        Uri address = new(depot.Urls.First());
        WebApplication shop = await StartCallerAsync(address);
        Task<string> OrderAsync(string path, int times) =>
            AttemptsAsync(shop, cancel => PostAsync(shop, address, path, cancel), times);

        Assert.Equal(UntilBudgetIsEmpty, await OrderAsync("bank/shed/502", 4));
        foreach (string path in (string[])["bank/stall/500", "bank/used/502", "bank/shed/200", "bank/shed/422"])
        {
            Assert.Equal("1 1", await OrderAsync(path, 2));
        }

        Assert.Equal(UntilBudgetIsEmpty, await OrderAsync("shed", 4));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_full_pool_at_the_service_is_a_refusal_of_load()
    {
        string pool = $"--ConnectionStrings:own={ConnectionStringOf(Depot, "Maximum Pool Size=1;Timeout=2")}";
        WebApplication depot = await StartServiceAsync(settings: [pool]);
        Uri address = new(depot.Urls.First());
        WebApplication shop = await StartCallerAsync(address);
        TaskCompletionSource taken = new(), done = new();
        Task holder = CcrOf(depot).RunAsync(async _ =>
        {
            await InsertAsync(CcrOf(depot), 1);
            taken.SetResult();
            await done.Task;
        });
        await taken.Task;

        string attempts = await AttemptsAsync(shop, cancel => PostAsync(shop, address, "add/2", cancel), times: 3);
        done.SetResult();
        await holder;

        Assert.Equal("4 3 1", attempts);
    }

    [Fact]
    public async Task Grpc_deadlines_and_refusals_use_the_budget_also_through_another_service()
    {
        GrpcService words = new()
        {
            Work = async (word, call) =>
            {
                await (word == "stall" ? StallAsync(call.CancellationToken) : Task.CompletedTask);
                throw new RpcException(new(StatusCode.ResourceExhausted, "busy"));
            },
        };
        WebApplication bank = await StartGrpcAsync("bank", await NewDatabaseAsync(), words);
        using GrpcChannel toBank = GrpcChannel.ForAddress(bank.Urls.First());
        WebApplication depot = await StartGrpcAsync(
            "depot", Depot, new() { Work = (word, _) => CallAsync(toBank, "bank", word) },
            $"--Ccr:Services:bank={bank.Urls.First()}");
        using GrpcChannel toDepot = GrpcChannel.ForAddress(depot.Urls.First());
        WebApplication shop =
            await StartCallerAsync(new Uri(depot.Urls.First()), [$"--Ccr:Services:bank={bank.Urls.First()}"]);

        Assert.Equal(UntilBudgetIsEmpty, await AttemptsAsync(shop, _ => CallAsync(toDepot, "depot", "shed")));
        Assert.Equal("1 1", await AttemptsAsync(shop, _ => CallAsync(toDepot, "depot", "stall"), times: 2));
        Assert.Equal("1 1", await AttemptsAsync(shop, _ => CallAsync(toBank, "bank", "stall"), times: 2));
        Assert.Equal("1 1", await AttemptsAsync(shop, _ => CallAsync(toBank, "bank", "shed"), times: 2));

        static async Task<string> CallAsync(GrpcChannel channel, string service, string word) =>
            (await channel.Intercept(new CcrClientInterceptor(service)).CallAsync(
                MethodType.Unary, word,
                new(deadline: service == "bank" && word == "stall" ? DateTime.UtcNow.AddSeconds(0.1) : null))).Words;
    }

    /// <summary>The service sees the cancellation first, and its rollback overtakes the caller's own error.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_grpc_timeout_uses_the_budget_although_the_rollback_comes_first(bool isDeadline)
    {
        GrpcService stalls =
            new() { Work = (_, call) => new TaskCompletionSource<string>().Task.WaitAsync(call.CancellationToken) };
        WebApplication bank = await StartGrpcAsync("bank", await NewDatabaseAsync(), stalls);
        using GrpcChannel toBank = GrpcChannel.ForAddress(bank.Urls.First(), new() { HttpHandler = new FailsLate() });
        WebApplication depot = await StartGrpcAsync(
            "depot", Depot, new() { Work = (_, _) => CallBankAsync() }, $"--Ccr:Services:bank={bank.Urls.First()}");
        using GrpcChannel toDepot = GrpcChannel.ForAddress(depot.Urls.First());
        WebApplication shop = await StartCallerAsync(new Uri(depot.Urls.First()));
        CallInvoker client = toDepot.Intercept(new CcrClientInterceptor("depot"));

        Assert.Equal("4", await AttemptsAsync(shop, _ => client.CallAsync(MethodType.Unary), times: 1));

        async Task<string> CallBankAsync()
        {
            using CancellationTokenSource late = new(TimeSpan.FromSeconds(0.2));
            CallOptions options =
                isDeadline ? new(deadline: DateTime.UtcNow.AddSeconds(0.2)) : new(cancellationToken: late.Token);
            return (await toBank.Intercept(new CcrClientInterceptor("bank"))
                .CallAsync(MethodType.Unary, "stall", options)).Words;
        }
    }

    /// <summary>The texts are those of Grpc.Net.Client, for a gateway that responds with an HTTP status.</summary>
    [Theory]
    [InlineData(502, "6")]
    [InlineData(504, "4")]
    public async Task A_grpc_gateway_that_has_lost_its_connection_needs_no_budget(int status, string expected)
    {
        WebApplication depot = await StartGrpcAsync("depot", Depot, new());
        WebApplication shop = await StartCallerAsync(new Uri(depot.Urls.First()));
        using GrpcChannel channel =
            GrpcChannel.ForAddress(depot.Urls.First(), new() { HttpHandler = new Fails(status) });
        CallInvoker client = channel.Intercept(new CcrClientInterceptor("depot"));
        int errors = 0;
        CcrRunOptions options = new() { ShouldRetry = (_, isTransient) => isTransient && ++errors < 6 };

        Assert.Equal(expected, await AttemptsAsync(shop, _ => client.CallAsync(MethodType.Unary), 1, options));
    }

    /// <summary>Runs failing transactions one after the other, and returns the attempts of each.</summary>
    private static async Task<string> AttemptsAsync(
        WebApplication shop, Func<CancellationToken, Task> call, int times = 4, CcrRunOptions? options = null)
    {
        int[] attempts = new int[times];
        foreach (int order in Enumerable.Range(0, times))
        {
            await Assert.ThrowsAnyAsync<Exception>(() => CcrOf(shop).RunAsync(
                async cancel =>
                {
                    attempts[order]++;
                    await InsertAsync(CcrOf(shop), 0);
                    await call(cancel);
                },
                options ?? new()));
        }

        return string.Join(' ', attempts);
    }

    private static async Task PostAsync(WebApplication caller, Uri service, string path, CancellationToken cancel)
    {
        using HttpClient client = ClientOf(caller);
        client.Timeout = TimeSpan.FromSeconds(path == "stall" ? 0.1 : 100);
        using StringContent body = new(""); // HttpClient resends a request without content
        using HttpResponseMessage response = await client.PostAsync(new Uri(service, path), body, cancel);
        response.EnsureSuccessStatusCode();
    }

    private static Task StallAsync(CancellationToken cancel) => Task.Delay(Timeout.Infinite, cancel);

    private static void Map(WebApplication app)
    {
        app.MapPost("/none", () => "");
        app.MapPost("/shed", () => Results.StatusCode(503));
        app.MapPost("/stall", StallAsync);
        app.MapPost("/used", async (CcrRuntime ccr) =>
        {
            await InsertAsync(ccr, 0);
            return Results.StatusCode(503);
        });
        app.MapPost("/conflict", async (CcrRuntime ccr) =>
        {
            await Assert.ThrowsAnyAsync<DbException>(() => ccr.RunAsync(async cancel =>
                await (await ccr.OpenAsync("own", cancel)).ExecuteAsync("DO 'BEGIN RAISE deadlock_detected; END'")));
            return Results.StatusCode(503);
        });
    }

    private async Task<(WebApplication Shop, Uri Depot, Gateways Gateway)> StartBehindGatewayAsync()
    {
        Gateways gateway = Keep(await Gateways.StartAsync(new Uri((await StartServiceAsync(map: Map)).Urls.First())));
        Uri address = new(gateway.Addresses[0]);
        WebApplication shop = await StartCallerAsync(address);
        await SellAsync(shop, address);
        return (shop, address, gateway);
    }

    private Task<WebApplication> StartGrpcAsync(
        string name, string database, GrpcService words, params string[] settings) => StartAsync(
        [.. SettingsOf(name, database), $"--Ccr:ServeAs={name}", .. settings],
        builder =>
        {
            builder.WebHost.ConfigureKestrel(k => k.ConfigureEndpointDefaults(e => e.Protocols = HttpProtocols.Http2));
            builder.Services.AddSingleton(words).AddSingleton<IServiceMethodProvider<GrpcService>>(words);
            builder.Services.AddGrpc().AddCcrInterceptor();
        },
        app => app.MapGrpcService<GrpcService>());

    private sealed class FailsLate() : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await base.SendAsync(request, cancellationToken);
            }
            finally
            {
                await Task.Delay(TimeSpan.FromSeconds(0.5), CancellationToken.None);
            }
        }
    }

    private sealed class Fails(int status) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) => Task.FromResult(
            new HttpResponseMessage((System.Net.HttpStatusCode)status) { Version = System.Net.HttpVersion.Version20 });
    }
}
