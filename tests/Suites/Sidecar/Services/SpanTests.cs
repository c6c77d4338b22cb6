using System.Diagnostics;
using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>The sidecar "shop" calls the sidecar "billing", and both export their spans.</summary>
public sealed class Traced : Deployment
{
    public Collector Collector { get; } = new();

    public SidecarApp Shop { get; private set; } = null!;

    public SidecarApp Billing { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await Collector.StartAsync();
        Billing = await StartSidecarAsync("billing", [.. Serving("billing"), .. Collector.Variables]);
        Shop = await StartSidecarAsync("shop", [.. Calling(Billing), .. Collector.Variables]);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Collector.DisposeAsync();
    }
}

/// <summary>The spans continue the program's trace, and leave by OTLP.</summary>
[Trait("Category", "Long")]
public sealed class SpanTests(Traced apps) : IClassFixture<Traced>
{
    private const string Program = "00f067aa0ba902b7", Client = "b7ad6b7169203331";

    private readonly string _trace = ActivityTraceId.CreateRandom().ToHexString();

    private IEnumerable<ExportedSpan> Spans => apps.Collector.Spans.Where(span => span.Trace == _trace);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_transaction_with_a_call_is_one_tree_below_the_programs_span(bool clientIsTraced)
    {
        using ProgramTransaction transaction = await BeginAsync(ParentOf(Program));
        (Work work, string id) = (apps.Shop.WorkOf(transaction.Reply.Token), transaction.Reply.Id!);
        await work.InsertAsync("order");
        using HttpRequestMessage call = work.Request("POST", "billing/charge");
        call.Headers.TryAddWithoutValidation("traceparent", clientIsTraced ? [ParentOf(Client)] : []);
        Assert.Equal(200, (await work.SendAsync(call)).Status);
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);

        ExportedSpan run = await SpanAsync("shop", "ccr.run"), request = await SpanAsync("billing", "ccr.request");
        ExportedSpan action = await SpanAsync("shop", "ccr.action"), commit = await SpanAsync("billing", "Commit: own");
        Assert.Equal((Program, run.Id), (run.Parent, action.Parent));
        Assert.Equal(action.Id, (await SpanAsync("shop", "ccr.commit")).Parent);
        Assert.Equal((clientIsTraced ? Client : run.Id, request.Id), (request.Parent, commit.Parent));
        Assert.Equal((id, id), (action.Tags["ccr.action.id"], commit.Tags["ccr.action.id"]));
        ExportedSpan[] all = [.. Spans];
        Assert.Empty(all.Select(span => span.Parent).Except([Program, Client, .. all.Select(span => span.Id)]));
    }

    [Fact]
    public async Task Run_passes_its_variable_on()
    {
        await RunAsync(apps.Shop.Sidecar);

        Assert.Equal(Program, (await SpanAsync("shop", "ccr.run")).Parent);
    }

    [Fact]
    public async Task A_stop_sends_the_last_spans_under_the_name_that_the_variable_gives()
    {
        SidecarApp till = await apps.StartSidecarAsync(
            "till", [.. apps.Collector.Variables, "OTEL_BSP_SCHEDULE_DELAY=600000", "OTEL_SERVICE_NAME=cash"]);
        await RunAsync(till.Sidecar);

        await new TestCommand("kill", $"{till.Sidecar.Process.Id}").RunAsync();
        await till.Sidecar.Process.WaitAsync();

        Assert.Contains(Spans, span => span is { Service: "cash", Name: "ccr.run" });
    }

    [Fact]
    public async Task A_parent_that_is_not_valid_begins_a_new_trace()
    {
        using ProgramTransaction transaction = await BeginAsync("nonsense");
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);

        ExportedSpan action = await FirstAsync(
            apps.Collector.Spans, span => span.Tags.GetValueOrDefault("ccr.action.id") == transaction.Reply.Id);
        Assert.Equal("", (await FirstAsync(apps.Collector.Spans, span => span.Id == action.Parent)).Parent);
    }

    [Fact]
    public async Task No_span_has_a_token_or_SQL()
    {
        // The server's error at the commit quotes the row, which has the token.
        await apps.Shop.Server.ExecuteAsync(
            """
            CREATE TABLE secrets (id text);
            CREATE FUNCTION quote() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'secrets has %', NEW.id; END$$;
            CREATE CONSTRAINT TRIGGER quoting AFTER INSERT ON secrets INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION quote()
            """,
            "shop");
        using ProgramTransaction transaction = await BeginAsync(ParentOf(Program));
        string token = transaction.Reply.Token!;
        await transaction.ExecuteAsync("own", $"INSERT INTO secrets VALUES ('{token}')");
        Assert.Contains("secrets has", (await transaction.SendAsync("commit")).Error, StringComparison.Ordinal);

        await SpanAsync("shop", "ccr.run");
        Assert.Contains("error.type", (await SpanAsync("shop", "ccr.action")).Tags);
        Assert.DoesNotContain("secrets", apps.Collector.Text, StringComparison.Ordinal);
        Assert.DoesNotContain(token, apps.Collector.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_collector_OpenTelemetry_is_not_loaded()
    {
        SidecarApp quiet = await apps.StartSidecarAsync("quiet");
        await RunAsync(quiet.Sidecar);
        await RunAsync(apps.Shop.Sidecar);

        Assert.Equal((true, false), (await HasLoadedAsync(apps.Shop), await HasLoadedAsync(quiet)));

        static async Task<bool> HasLoadedAsync(SidecarApp app) =>
            (await File.ReadAllTextAsync($"/proc/{app.Sidecar.Process.Id}/maps"))
            .Contains("/OpenTelemetry.", StringComparison.Ordinal);
    }

    private static async Task<ExportedSpan> FirstAsync(IEnumerable<ExportedSpan> spans, Func<ExportedSpan, bool> isIt)
    {
        await Until.TrueAsync(() => spans.Any(isIt), "the span has arrived");
        return spans.First(isIt);
    }

    private Task<ExportedSpan> SpanAsync(string service, string name) =>
        FirstAsync(Spans, span => (span.Service, span.Name) == (service, name));

    private string ParentOf(string span) => $"00-{_trace}-{span}-01";

    private Task<ProgramTransaction> BeginAsync(string parent) =>
        ProgramTransaction.BeginAsync(apps.Shop.Sidecar, $$"""{"traceparent":"{{parent}}"}""");

    private Task<ProcessResult> RunAsync(SidecarProcess sidecar) =>
        new TestCommand(SidecarProcess.Program, "run", "--socket", sidecar.Socket, "--", "true")
        {
            Environment = new() { ["TRACEPARENT"] = ParentOf(Program) },
            Limit = Wait.Limit,
        }.RunAsync();
}
