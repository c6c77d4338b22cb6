using System.Data.Common;
using System.Net;
using System.Security.Claims;
using System.Text.Json.Nodes;
using System.Transactions;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;
using OpenTelemetry.Metrics;

namespace Ccr.Monitoring.Tests;

/// <summary>MapCcrConsole and OpenTelemetry in an application. These tests share the process's instruments.</summary>
[Collection(nameof(TransactionFeed))]
public sealed class ApplicationTests : IDisposable
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    private static readonly string[] Databases = ["orders", "stock"];

    private readonly DirectoryInfo _scratch = TestFolder.Create();

    [Theory]
    [InlineData("Production", HttpStatusCode.Forbidden)]
    [InlineData("Development", HttpStatusCode.OK)]
    public async Task Outside_development_the_console_needs_a_policy(string environment, HttpStatusCode without)
    {
        await using WebApplication app = Build(environment, ccr => ccr.UseLog(_scratch.FullName));
        app.MapCcrConsole();
        app.MapCcrConsole("/anonymous").RequireAuthorization().AllowAnonymous();
        app.MapGroup("/admin").RequireAuthorization(policy => policy.RequireRole("operator")).MapCcrConsole();
        await app.StartAsync();

        Assert.Equal(without, await StatusAsync(app, "/ccr/api/state"));
        Assert.Equal(without, await StatusAsync(app, "/anonymous/"));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(app, "/ccr/api/state", "Host", "other.invalid"));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(app, "/admin/ccr/api/state"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(app, "/admin/ccr", "Role", "operator"));
        await app.StopAsync();
    }

    [Theory]
    [InlineData("Client")]
    [InlineData("Server")]
    public async Task In_development_the_console_needs_loopback_at_both_ends(string end)
    {
        await using WebApplication app = Build("Development", ccr => ccr.UseLog(_scratch.FullName));
        app.Use((context, next) =>
        {
            ConnectionInfo connection = context.Connection;
            connection.RemoteIpAddress = AddressIn("Client") ?? connection.RemoteIpAddress;
            connection.LocalIpAddress = AddressIn("Server") ?? connection.LocalIpAddress;
            return next(context);

            IPAddress? AddressIn(string header) =>
                IPAddress.TryParse(context.Request.Headers[header].ToString(), out IPAddress? address) ? address : null;
        });
        app.MapCcrConsole();
        await app.StartAsync();

        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(app, "/ccr/", end, "192.0.2.1"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(app, "/ccr/", end, "::ffff:127.0.0.1"));
        await app.StopAsync();
    }

    [Fact]
    public async Task A_console_that_any_login_opens_is_forbidden_unless_declared()
    {
        await using WebApplication app = Build("Production", ccr => ccr.UseLog(_scratch.FullName));
        app.MapCcrConsole("/named").RequireAuthorization("users");
        app.MapCcrConsole("/bare").RequireAuthorization();
        app.MapGroup("/account").RequireAuthorization().MapCcrConsole();
        app.MapCcrConsole("/login").RequireAuthorization(policy => policy.RequireAuthenticatedUser());
        app.MapGroup("/admin").RequireAuthorization().MapCcrConsole()
            .RequireAuthorization(policy => policy.RequireRole("operator"));
        app.MapCcrConsole("/all").AllowAllUsers();
        await app.StartAsync();

        foreach (string console in (string[])["/named", "/bare", "/account/ccr", "/login"])
        {
            Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(app, $"{console}/api/state"));
        }

        Assert.Equal(HttpStatusCode.OK, await StatusAsync(app, "/admin/ccr/api/state", "Role", "operator"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(app, "/all/api/state"));
        await app.StopAsync();
    }

    [Fact]
    public async Task A_manager_whose_lane_hangs_is_not_alive()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        ManagerRuntime runtime = manager.Service.Runtime!;
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously), released = new();
        Task hanging = Task.Run(() => runtime.Lanes[1].Post(new CcrManager.Lanes.LaneJob(_ =>
        {
            entered.SetResult();
            released.Task.Wait(Wait.Limit);
        })));
        await entered.Task.WaitAsync(Wait.Limit);

        Assert.False(await runtime.IsAliveAsync(TimeSpan.FromMilliseconds(50), default));
        released.SetResult();
        await hanging;
        Assert.True(await runtime.IsAliveAsync(Wait.Limit, default));
    }

    [Fact]
    [Trait("Category", "Long")]
    [Needs("chromium postgres")]
    public async Task A_replica_shows_its_peers_databases_and_transactions_and_all_names_stay_text()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        foreach (string database in Databases)
        {
            await server.ExecuteAsync($"CREATE DATABASE {database}");
            await server.ExecuteAsync("CREATE TABLE sales (id int PRIMARY KEY)", database);
        }

        await using WebApplication first = await StartReplicaAsync(server), second = await StartReplicaAsync(server);
        Assert.False(TransactionFeed.IsWatched);
        await using Browser browser = await Browser.OpenAsync(first.Urls.Single() + "/ccr");
        await browser.ShowsAsync("main", "Nothing is wrong", "Throughput", "shop-r2", "this replica", "alive");
        string id = await SellUntilADatabaseDecidesAsync(first);
        await browser.Page.TypeAsync("#find-id", id + "\n");
        await browser.ShowsAsync("dialog[open] .scroll", "orders", "stock", "Prepare", "Commit with the decision");
        await browser.InspectAsync("application-chart");
        await browser.Page.Keyboard.PressAsync("Escape");
        await AssertExportsAsync(first);
        await ShowFailuresAsync(first, browser);

        await server.ExecuteAsync($"BEGIN; INSERT INTO sales VALUES (0); PREPARE TRANSACTION '{Markup}'", "stock");
        await using NpgsqlDataSource reports = NpgsqlDataSource.Create(
            server.ConnectionString("stock") + ";Application Name=<b>reports</b>;Command Timeout=0");
        Task blocked = reports.CreateCommand("INSERT INTO sales VALUES (0)").ExecuteNonQueryAsync();
        MetricSources.Managers.ToList().ForEach(manager => manager.Health.Add(new NamesWithMarkup()));

        await browser.ShowsAsync(Browser.Section("Databases"), Markup, "1 session in stock", "<b>reports</b>");
        await browser.ShowsAsync(Browser.Section("ARTEMIS groups"), Markup, "not protected");
        await browser.ShowsAsync(Browser.Section("Further"), Markup);
        await browser.InspectAsync("replicas");
        Assert.Equal(0, await browser.CountAsync("main img, main b"));
        Assert.DoesNotContain('\u001b', await browser.TextAsync("main"));
        await server.ExecuteAsync($"ROLLBACK PREPARED '{Markup}'", "stock");
        await blocked;

        await second.StopAsync();
        await server.StopAsync();
        await browser.ShowsAsync("#status", "critical problem", "Store unreachable");
        Assert.DoesNotMatch("No database is registered|knows no other", await browser.TextAsync("main"));
        await browser.InspectAsync("databases-down");
        Assert.DoesNotContain("s3cret", await TestNode.Http.GetStringAsync(first.Urls.Single() + "/ccr/api/state"));
        await server.StartAsync();
        await browser.ShowsAsync(Browser.Section("Problems that have ended"), "Store unreachable");
        await first.StopAsync();
    }

    public void Dispose() => _scratch.Delete(recursive: true);

    private static async Task ShowFailuresAsync(WebApplication app, Browser browser)
    {
        await using AtomicAction open = await app.Services.GetRequiredService<CcrRuntime>().BeginAsync();
        Assert.Equal(HttpStatusCode.InternalServerError, await StatusAsync(app, "/sales/1"));

        await browser.ShowsAsync(Browser.Section("Failed transactions"), "stock", Markup, "/sales/{id}");
        await browser.ShowsAsync(Browser.Section("Open transactions"), $"{open.Id}", "the application");
        await browser.ShowsAsync(".network tbody tr:nth-child(2)", "shop-r2", Environment.MachineName);
        await browser.Page.SetViewportAsync(new() { Width = 375, Height = 740 });
        await browser.InspectAsync("failures-narrow");
        await browser.Page.SetViewportAsync(new() { Width = 1360, Height = 900 });
    }

    /// <summary>OpenTelemetry's exporter must arrive at the names that a node serves, once for each replica.</summary>
    private static Task AssertExportsAsync(WebApplication app) => Eventually.PassesAsync(async () =>
    {
        string[] lines = (await TestNode.Http.GetStringAsync(app.Urls.Single() + "/metrics")).Split('\n');
        HashSet<string> names = [.. lines.Where(line => line.StartsWith("# TYPE ccr_", StringComparison.Ordinal))
            .Select(line => line.Split(' ')[2])];
        Assert.Empty(names.Except(RulesTests.Names()).Except(["ccr_action_damages_total"]));
        Assert.Empty(
            ((string[])["ccr_problems", "ccr_log_flushes_total", "ccr_transaction_duration_seconds"]).Except(names));
        Assert.Equal(4, lines.Count(line => line.StartsWith("ccr_database_up{", StringComparison.Ordinal)));
    });

    private static async Task<WebApplication> StartReplicaAsync(PostgreSqlCluster server)
    {
        WebApplication app = Build("Development", ccr => Array.ForEach(
            Databases, name => ccr.AddPostgreSql(name, server.ConnectionString(name) + ";Password=s3cret")));
        app.MapCcrConsole();
        app.MapGet("/sales/{id}", (CcrRuntime ccr) => ccr.RunAsync(async stop =>
        {
            await using DbCommand wrong = (await ccr.OpenAsync("stock", stop)).CreateCommand();
            wrong.CommandText = $"SELECT '{Markup}'::int";
            await wrong.ExecuteNonQueryAsync(stop);
        }));
        app.MapPrometheusScrapingEndpoint();
        await app.StartAsync();
        return app;
    }

    /// <summary>Every request is of a user with the role in its header Role.</summary>
    private static WebApplication Build(string environment, Action<CcrBuilder> configure)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = environment });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting().AddAuthorization().AddCcr(ccr => configure(ccr.UseName("shop")));
        builder.Services.AddAuthorizationBuilder().AddPolicy("users", policy => policy.RequireAuthenticatedUser());
        builder.Services.AddSingleton<IConsoleSection, NamesWithMarkup>();
        builder.Services.AddSingleton<IAuthorizationMiddlewareResultHandler, PlainRefusal>();
        builder.Services.AddSingleton(_ =>
            OpenTelemetry.Sdk.CreateMeterProviderBuilder().AddMeter("Ccr").AddPrometheusExporter().Build());
        WebApplication app = builder.Build();
        app.Use((context, next) =>
        {
            Claim role = new(ClaimTypes.Role, $"{context.Request.Headers["Role"]}");
            context.User = new(new ClaimsIdentity([role], "test"));
            return next(context);
        });
        app.UseAuthorization();
        return app;
    }

    private static async Task<HttpStatusCode> StatusAsync(
        WebApplication app, string path, string header = "Role", string value = "customer")
    {
        using HttpRequestMessage request = new(HttpMethod.Get, app.Urls.Single() + path);
        request.Headers.Add(header, value);
        using HttpResponseMessage response = await TestNode.Http.SendAsync(request);
        return response.StatusCode;
    }

    /// <summary>The manager decides a transaction if the decision table is not ready in time.</summary>
    private static async Task<string> SellUntilADatabaseDecidesAsync(WebApplication app)
    {
        (int sale, string id, string api) = (0, "", app.Urls.Single() + "/ccr/api/");
        await Eventually.PassesAsync(async () =>
        {
            await SellAsync(app, ++sale);
            id = (string)JsonNode.Parse(await TestNode.Http.GetStringAsync(api + "activity"))!["latest"]![0]!["id"]!;
            Assert.Contains("with the decision", await TestNode.Http.GetStringAsync($"{api}trace?id={id}"));
        });
        return id;
    }

    private static async Task SellAsync(WebApplication app, int id)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        foreach (string database in Databases)
        {
            using DbCommand insert =
                (await app.Services.GetRequiredService<CcrRuntime>().OpenAsync(database)).CreateCommand();
            insert.CommandText = $"INSERT INTO sales VALUES ({id})";
            await insert.ExecuteNonQueryAsync();
        }

        scope.Complete();
    }

    private sealed class PlainRefusal : IAuthorizationMiddlewareResultHandler
    {
        public Task HandleAsync(
            RequestDelegate next, HttpContext context, AuthorizationPolicy policy, PolicyAuthorizationResult result) =>
            result.Succeeded ? next(context) : Results.StatusCode(403).ExecuteAsync(context);
    }

    private sealed class NamesWithMarkup : IHealthSource, IConsoleSection
    {
        public string Subject => "a group";

        public string Title => "Further";

        public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
        {
            findings.Read(ReadingNames.GroupProtected, Markup, 0);
            findings.Add(new(ProblemKinds.ArtemisUnprotected, HealthLevel.Warning, Markup, Markup, "\u001b" + Markup));
            return Task.CompletedTask;
        }

        public Task<ConsoleTable> ReadAsync(CancellationToken cancellation) =>
            Task.FromResult(new ConsoleTable(["Name", "State"], [new ConsoleRow(HealthLevel.Ok, Markup, "up")]));
    }
}
