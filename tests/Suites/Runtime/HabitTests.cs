using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Transactions;
using Ccr.Client;
using Ccr.Http;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>What a .NET developer expects of a library: exceptions, loggers, spans, metrics.</summary>
public sealed class HabitTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("23505", false)]
    [InlineData("40001", true)]
    public async Task A_rollback_at_the_commit_is_thrown_and_says_whether_to_try_again(string state, bool isTransient)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true), stock = await DatabaseAsync("stock");
        await stock.AskAsync($"""
            CREATE FUNCTION no() RETURNS trigger LANGUAGE plpgsql
                AS $$BEGIN RAISE 'sold out' USING ERRCODE = '{state}'; END$$;
            CREATE CONSTRAINT TRIGGER no AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION no()
            """);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await using AtomicAction action = await ccr.BeginAsync();
        await InsertAsync(await action.OpenAsync(ccr.Database("orders")), 1);
        await InsertAsync(await action.OpenAsync(ccr.Database("stock")), 1);

        await Assert.ThrowsAsync<OperationCanceledException>(() => action.CommitAsync(new CancellationToken(true)));
        CcrRolledBackException thrown = await Assert.ThrowsAsync<CcrRolledBackException>(() => action.CommitAsync());
        Exception ofScope = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => WriteAsync(ccr, 1, orders, stock));

        Assert.Contains("sold out", thrown.Message);
        Assert.Equal(isTransient, thrown.IsTransient);
        Assert.Equal(isTransient, Assert.IsType<CcrRolledBackException>(ofScope.GetBaseException()).IsTransient);
        Assert.Throws<CcrRolledBackException>(thrown.Outcome.EnsureCommitted);
        Assert.All(Seen.Spans, span => Assert.Equal(ActivityStatusCode.Error, span.Status));
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Fact]
    public async Task An_unknown_outcome_is_never_transient()
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using AtomicAction action = await ccr.BeginAsync();
        await InsertAsync(await action.OpenAsync(ccr.Database("orders")), 1);
        _ = orders.Gate.LoseAnswerAsync("ONE PHASE");

        Assert.False((await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => action.CommitAsync())).IsTransient);
        Assert.Equal("unknown", Seen.Spans.Last().GetTagItem("ccr.outcome"));
    }

    [Fact]
    public void Every_exception_has_the_one_base_but_that_which_programs_catch_as_a_drivers() => Assert.Equal(
        [typeof(XaSessionEndedException)],
        from library in new[] { typeof(CcrClient), typeof(XaDatabase), typeof(CcrTransactions), typeof(CcrService) }
        from type in library.Assembly.ExportedTypes
        where type.IsAssignableTo(typeof(Exception)) && !type.IsAssignableTo(typeof(CcrException))
        select type);

    [Fact]
    public async Task An_action_is_a_span_below_the_callers_and_is_measured()
    {
        ConcurrentQueue<string> measured = [];
        using MeterListener meters = new();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == CcrTelemetry.Name)
            {
                meters.EnableMeasurementEvents(instrument);
            }
        };
        meters.SetMeasurementEventCallback<long>((of, value, _, _) => measured.Enqueue($"{of.Name} {value}"));
        meters.SetMeasurementEventCallback<double>(
            (of, value, tags, _) => measured.Enqueue($"{of.Name} {of.Unit} {value > 0} {tags[0].Value}"));
        meters.Start();
        Db orders = await DatabaseAsync("orders", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([orders]);
        using Activity request = new Activity("request").Start();

        await WriteAsync(ccr, 1, orders);
        await using (await ccr.BeginAsync())
        {
            Assert.Same(request, Activity.Current);
        }

        Activity[] spans = [.. Seen.Spans];
        Assert.Equal(
            [("ccr.commit", spans[1].SpanId), ("ccr.action", request.SpanId), ("ccr.action", request.SpanId)],
            spans.Select(span => (span.OperationName, span.ParentSpanId)));
        Assert.All(spans, span => Assert.Equal(ActivityStatusCode.Unset, span.Status));
        Assert.Equal(
            [
                "ccr.action.active 1", "ccr.action.active -1", "ccr.commit.duration s True committed",
                "ccr.action.duration s True committed", "ccr.action.active 1", "ccr.action.active -1",
                "ccr.action.duration s True rolled_back",
            ],
            measured);
    }

    [Fact]
    public async Task Without_a_listener_an_action_has_no_telemetry()
    {
        await using CcrRuntime ccr = await StartAsync([]);
        await using AtomicAction heard = await ccr.BeginAsync();
        Seen.Dispose();
        await using AtomicAction unheard = await ccr.BeginAsync();

        Assert.NotNull(heard.State.Telemetry);
        Assert.Null(unheard.State.Telemetry);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_database_by_its_connection_string_registers_itself_and_an_old_one_keeps_the_log()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using IHost node = await StartNodeAsync();
        ConcurrentQueue<string> lines = [];
        await using CcrClient client = await CcrClient.ConnectAsync(
            $"{NodeFolder}/manager.sock", new CcrClientOptions { Log = lines.Enqueue, LoggerFactory = Seen });
        XaDatabase first = XaDatabase.PostgreSql("orders", orders.Text);
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(stock.Text + ";Enlist=false");

        await Until.TrueAsync(
            async () => await ScopeAsync(XaDatabase.PostgreSql("stock", stock.Text), 0) == "database", "it decides");
        Assert.Equal("manager", await ScopeAsync(new XaDatabase("stock", source, PostgreSqlDialect.Instance), 1));
        Assert.Equal("manager", await ScopeAsync(XaDatabase.PostgreSql("stock", stock.Text, false), 2));

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Contains("stock is set up to leave its decisions to the log", Assert.Single(lines));
        Assert.Single(Seen.Lines($"Information Ccr.Client: {lines.Single()}"));

        async Task<string?> ScopeAsync(XaDatabase second, int row)
        {
            await using CcrTransactions ccr = new(client, [first, second]);
            using (TransactionScope scope = Scope())
            {
                await InsertAsync(await ccr.OpenAsync("orders"), row);
                await InsertAsync(await ccr.OpenAsync("stock"), row);
                scope.Complete();
            }

            return LastDecider();
        }
    }

    [Fact]
    public async Task It_registers_itself_in_a_service_too()
    {
        Db bills = await DatabaseAsync("bills", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([]);
        using IHost host = HostOf(
            services => services.AddCcrService(), "CcrService:Name=billing", $"CcrService:NodeData={ccr.NodeFolder}");
        await host.StartAsync();
        CcrService service = host.Services.GetRequiredService<CcrService>();
        await service.Server!.Registered;
        await using AtomicAction action = await ccr.BeginAsync();
        XaDatabase database = XaDatabase.MariaDb("bills", bills.Text);

        await service.RunAsync(
            (await action.RequestContextAsync("billing")).ToOctets(),
            async (_, stop) => await InsertAsync(await database.OpenAsync(cancellation: stop), 1), default);
        await action.CommitAsync();

        await AssertEndedAsync(1, isThere: true, bills);
    }
}
