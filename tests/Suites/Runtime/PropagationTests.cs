using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using System.Net;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Http;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Two applications, each with AddCcr alone and an embedded manager.</summary>
public sealed class PropagationTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private readonly ConcurrentQueue<(int Row, object? Visible)> _notified = [];

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_scope_goes_on_in_a_named_service(bool alsoByHand)
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing", .. bills.Settings], alsoByHand);
        using IHost shop = await CallAsync(billing, orders.Settings, alsoByHand);
        using HttpClient http = ClientOf(shop, billing);

        await OrderAsync(1, completes: false);
        await Assert.ThrowsAsync<TransactionAbortedException>(() => OrderAsync(-1, completes: true));
        await OrderAsync(2, completes: true);

        await AssertEndedAsync(2, isThere: true, orders, bills);
        await AssertEndedAsync(1, isThere: false, orders, bills);
        await AssertEndedAsync(-1, isThere: false, orders, bills);
        Assert.Empty(Seen.Lines("logs decide calls"));

        async Task OrderAsync(int row, bool completes)
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await shop.Services.GetRequiredService<CcrRuntime>().OpenAsync("orders"), row);
            using HttpResponseMessage answer = await http.PostAsync($"/api/bill/{row}", null);
            if (completes)
            {
                scope.Complete();
            }
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_service_runs_its_callbacks_only_after_its_callers_commit()
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing", .. bills.Settings]);
        using IHost shop = await CallAsync(billing, orders.Settings);
        using HttpClient http = ClientOf(shop, billing);
        CcrRuntime ccr = shop.Services.GetRequiredService<CcrRuntime>();
        ConcurrentQueue<(int Row, bool IsBilled)> ofCaller = [];

        await OrderAsync(1, completes: false);
        await Assert.ThrowsAsync<TransactionAbortedException>(() => OrderAsync(2, completes: true, fails: true));
        await Assert.ThrowsAsync<TransactionAbortedException>(() => OrderAsync(0, completes: true, fails: true));
        await OrderAsync(3, completes: true);
        await Until.TrueAsync(() => ofCaller.Count == 1, "the first callback has run");
        await OrderAsync(0, completes: true);
        await Until.TrueAsync(() => ofCaller.Count == 2, "the second callback has run");

        Assert.Equal([(3, true), (0, false)], ofCaller);
        await Until.TrueAsync(() => _notified.Count == 2, "the service has run both, also where it changed nothing");
        Assert.Equal([(0, 1L), (3, 1L)], _notified.OrderBy(one => one.Item1));

        async Task OrderAsync(int row, bool completes, bool fails = false)
        {
            using TransactionScope scope = Scope();
            string insert = $"INSERT INTO t VALUES ({row})";
            await ExecuteAsync(await ccr.OpenAsync("orders"), fails ? $"CREATE TEMP TABLE x (); {insert}" : insert);
            using HttpResponseMessage answer = await http.PostAsync($"/api/notify/{row}", null);
            answer.EnsureSuccessStatusCode();
            ccr.AfterCommit(async () => ofCaller.Enqueue((row, await bills.HasAsync(row))));
            if (completes)
            {
                scope.Complete();
            }
        }
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (1)")]
    [InlineData("SELECT 1")]
    [Trait("Category", "Long")]
    public async Task A_commit_waits_a_while_for_a_silent_service_and_its_callbacks_until_the_end(string statement)
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing", .. bills.Settings]);
        using IHost shop = await CallAsync(billing, orders.Settings);
        using HttpClient http = ClientOf(shop, billing);
        CcrRuntime ccr = shop.Services.GetRequiredService<CcrRuntime>();
        TaskCompletionSource<bool> isBilled = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task held = bills.Gate.SwallowAsync(bills.SecondPhase);
        Stopwatch commit = new();

        await ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(await ccr.OpenAsync("orders", cancel), statement);
            using HttpResponseMessage answer = await http.PostAsync("/api/bill/1", null, cancel);
            ccr.AfterCommit(async () => isBilled.SetResult(await bills.HasAsync(1)));
            commit.Start();
        });
        Assert.InRange(commit.ElapsedMilliseconds, 1_900, 60_000);
        await held;
        bills.Gate.Shut();
        bills.Gate.Open();

        Assert.True(await isBilled.Task.WaitAsync(TimeSpan.FromMinutes(1)));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task One_trace_has_the_steps_of_every_database_also_behind_a_service()
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing", .. bills.Settings]);
        using IHost shop = await CallAsync(billing, orders.Settings);
        using HttpClient http = ClientOf(shop, billing);
        using Activity request = new Activity("request").Start();

        await SellAsync(shop, http);

        Activity[] Steps() => [.. Seen.Spans.Where(
            span => span.OperationName == "ccr.branch" && span.TraceId == request.TraceId)];
        await Until.TrueAsync(() => Steps().Length == 4, "all steps are in the trace");
        Assert.Equal(
            ["Commit: bills", "Commit: orders", "Prepare", "Prepare: orders"],
            Steps().Select(span => span.DisplayName).Order(StringComparer.Ordinal));
        Activity commit = Seen.Spans.Single(span => span.OperationName == "ccr.commit");
        Assert.Equal(2, Steps().Count(span => span.ParentSpanId == commit.SpanId));
        Assert.Equal(2, Steps().Count(span => span.GetTagItem("ccr.action.id") is string));
    }

    [Fact]
    public async Task A_service_that_is_gone_is_the_reason_of_the_callers_failure()
    {
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing"]);
        using IHost shop = await CallAsync(billing, (await DatabaseAsync("orders")).Settings);
        using HttpClient http = ClientOf(shop, billing);
        await billing.StopAsync();

        await Assert.ThrowsAnyAsync<Exception>(() => SellAsync(shop, http));

        TransactionJournal journal = shop.Services.GetRequiredService<CcrRuntime>().Parts.Health.Journal;
        await Until.TrueAsync(() => journal.Failures is [{ Reason.Subject: "billing" }], "the failure is listed");
    }

    [Fact]
    public async Task A_failure_behind_the_status_500_is_listed_with_the_reason_of_the_service()
    {
        Db bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing", .. bills.Settings]);
        using IHost shop = await CallAsync(billing, (await DatabaseAsync("orders")).Settings);
        using HttpClient http = ClientOf(shop, billing);
        CcrRuntime ccr = shop.Services.GetRequiredService<CcrRuntime>();

        for (int row = -1; row >= -40; row--) // the response and the reason arrive in either order
        {
            await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(async cancel =>
            {
                await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
                using HttpResponseMessage answer = await http.PostAsync($"/api/bill/{row}?500", null, cancel);
                answer.EnsureSuccessStatusCode();
            }));
        }

        TransactionJournal journal = ccr.Parts.Health.Journal;
        await Until.TrueAsync(() => journal.Open.Length == 0, "all have ended");
        Assert.Equal(40, journal.Failures.Length);
        Assert.All(journal.Failures, one => Assert.Contains("must be a non-negative value", one.Reason.Text));
    }

    [Fact]
    public async Task Outsiders_get_no_context_and_are_not_believed()
    {
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing"]);
        await using WebApplication outsider = await ServeAsync([$"Ccr:LogFolder={Folder}/outsider"]);
        using IHost shop = await CallAsync(billing, []);
        using HttpClient http = ClientOf(shop, billing), stranger = new();
        await using AtomicAction action = await shop.Services.GetRequiredService<CcrRuntime>().BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);

        Assert.Equal("joined", await http.GetStringAsync("/api/who"));
        Assert.Equal("nothing", await http.GetStringAsync("/apiary/who"));
        Assert.Equal("nothing", await http.GetStringAsync($"{outsider.Urls.Single()}/api/who"));

        RequestContext guessed = await action.RequestContextAsync("billing") with { Proof = null };
        stranger.DefaultRequestHeaders.Add(RequestContext.Header, guessed.ToText());
        using HttpResponseMessage refused = await stranger.GetAsync($"{billing.Urls.Single()}/api/who");
        Assert.Equal(HttpStatusCode.Forbidden, refused.StatusCode);
        Assert.Equal("ignored", await stranger.GetStringAsync($"{outsider.Urls.Single()}/api/who"));
    }

    [Fact]
    public async Task A_lent_connection_of_a_service_works_in_its_callers_action()
    {
        Db bills = await DatabaseAsync("bills");
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing", .. bills.Settings]);
        using IHost shop = await CallAsync(billing, []);
        using HttpClient http = ClientOf(shop, billing);

        await OrderAsync(1, completes: false);
        CcrException told = await Assert.ThrowsAnyAsync<CcrException>(() => OrderAsync(-1, completes: true));
        await OrderAsync(2, completes: true);

        Assert.Contains("was not completed", $"{told}");
        await AssertEndedAsync(2, isThere: true, bills);
        await AssertEndedAsync(1, isThere: false, bills);
        await AssertEndedAsync(-1, isThere: false, bills);

        async Task OrderAsync(int row, bool completes)
        {
            await using AtomicAction action = await shop.Services.GetRequiredService<CcrRuntime>().BeginAsync();
            using IDisposable entered = CcrAmbient.Enter(action);
            using HttpResponseMessage answer = await http.PostAsync($"/api/lent/{row}", null);
            await (completes ? action.CommitAsync() : action.RollbackAsync());
        }
    }

    [Fact]
    public async Task A_call_of_gRPC_without_the_interceptor_is_not_sent_within_an_action()
    {
        await using WebApplication billing = await ServeAsync(["Ccr:ServeAs=billing"]);
        using IHost shop = await CallAsync(billing, []);
        using HttpClient http = ClientOf(shop, billing);
        Assert.Equal("nothing", await CallGrpcAsync("/api/who"));

        await using AtomicAction action = await shop.Services.GetRequiredService<CcrRuntime>().BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);
        InvalidOperationException told =
            await Assert.ThrowsAsync<InvalidOperationException>(() => CallGrpcAsync("/api/who"));

        Assert.Contains("AddCcrInterceptor(\"billing\")", told.Message);
        Assert.Equal("nothing", await CallGrpcAsync("/api/who", isIntercepted: true));
        Assert.Equal("nothing", await CallGrpcAsync("/apiary/who"));
        using IDisposable outside = CcrAmbient.EnterNothing();
        Assert.Equal("nothing", await CallGrpcAsync("/api/who"));

        async Task<string> CallGrpcAsync(string path, bool isIntercepted = false)
        {
            using HttpRequestMessage call = new(HttpMethod.Get, path);
            call.Content = new StringContent("", null, "application/grpc");
            if (isIntercepted)
            {
                call.Headers.Add($"{RequestContext.Header}-bin", "AQ");
            }

            using HttpResponseMessage answer = await http.SendAsync(call);
            return await answer.Content.ReadAsStringAsync();
        }
    }

    private static async Task SellAsync(IHost shop, HttpClient http)
    {
        using TransactionScope scope = Scope();
        await InsertAsync(await shop.Services.GetRequiredService<CcrRuntime>().OpenAsync("orders"), 1);
        using HttpResponseMessage answer = await http.PostAsync("/api/bill/1", null);
        scope.Complete();
    }

    private static HttpClient ClientOf(IHost caller, WebApplication service)
    {
        HttpClient http = caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient("any");
        http.BaseAddress = new Uri(service.Urls.Single());
        return http;
    }

    private async Task<IHost> CallAsync(WebApplication service, string[] settings, bool alsoByHand = false)
    {
        NodeLayout its = new(service.Services.GetRequiredService<CcrRuntime>().NodeFolder);
        IHost host = HostOf(
            services =>
            {
                services.AddCcr(ccr => ccr.UseLog($"{Folder}/shop")
                    .AddService("billing", $"{service.Urls.Single()}/api"));
                if (alsoByHand)
                {
                    services.AddHttpClient("any").AddCcrActions("billing");
                }
            },
            [$"Ccr:Peers:billing-1={NodeLayout.ReadAddress(its.ManagerAddressFile)}", .. settings]);
        await host.StartAsync();
        return host;
    }

    private async Task<WebApplication> ServeAsync(string[] settings, bool alsoByHand = false)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(
            new() { Args = [$"Ccr:LogFolder={Folder}/billing", "Ccr:Application=Billing", .. settings] });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<ILoggerFactory>(Seen).AddCcr();
        WebApplication app = builder.Build();
        app.UseExceptionHandler(failed => failed.Run(
            http => Results.StatusCode(http.Request.Query.ContainsKey("500") ? 500 : 400).ExecuteAsync(http)));
        if (alsoByHand)
        {
            app.UseCcrActions();
        }

        app.MapPost("/api/bill/{row}", async (int row, CcrRuntime ccr) =>
        {
            await InsertAsync(await ccr.OpenAsync("bills"), row);
            ArgumentOutOfRangeException.ThrowIfNegative(row);
        });
        app.MapPost("/api/notify/{row}", async (int row, CcrRuntime ccr) =>
        {
            await (row == 0 ? Task.CompletedTask : InsertAsync(await ccr.OpenAsync("bills"), row));
            ccr.AfterCommit(async () =>
            {
                await using DbCommand count = ccr.Database("bills").Source.CreateCommand("SELECT count(*) FROM t");
                _notified.Enqueue((row, await count.ExecuteScalarAsync()));
            });
        });
        app.MapPost("/api/lent/{row}", (int row, CcrRuntime ccr) => ccr.RunAsync(async _ =>
        {
            using TransactionScope scope = Scope();
            await using NpgsqlConnection lent = ccr.OpenNpgsql("bills");
            lent.EnlistTransaction(Transaction.Current);
            await InsertAsync(lent, row);
            if (row > 0)
            {
                scope.Complete();
            }
        }));
        app.MapGet("/{any}/who", (HttpRequest request) => CcrAmbient.Branch is not null ? "joined"
            : request.Headers.ContainsKey(RequestContext.Header) ? "ignored" : "nothing");
        await app.StartAsync();
        return app;
    }
}
