using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Services.Endpoints;

namespace Ccr.Monitoring.Tests;

/// <summary>The alert rules, the dashboard and the manual agree with the instruments.</summary>
public sealed class RulesTests
{
    internal static string Dashboard => Read("deploy/grafana-dashboard.json");

    private static string Rules => File.ReadAllText(PrometheusServer.Rules);

    [Fact]
    public void Every_kind_of_problem_has_an_alert() => Assert.Equal(
        ProblemKinds.All.Order(),
        Regex.Matches(Rules, "ccr_kind=\"(.*?)\"").Select(one => one.Groups[1].Value).Order());

    [Fact]
    public void Every_alert_links_its_runbook() => Assert.Equal(
        Regex.Count(Rules, "- alert: "), Regex.Count(Rules, @"runbook: (\S+)\s+runbook_url:\s+.*/\1\{\{ end"));

    [Fact]
    public void The_rules_and_the_dashboard_use_only_metrics_that_exist() => Assert.Empty(
        Regex.Matches(Rules + Dashboard, @"(ccr_\w+?)(_count|_bucket)?[{\[]").Select(one => one.Groups[1].Value)
            .Except(Names()));

    /// <summary>It leaves out the plural names, which are older copies.</summary>
    [Fact]
    public void The_manual_lists_every_metric() => GeneratedTable.Check(
        "docs/reference/metrics.md", "metrics", ["Metric", "Meaning"],
        Instruments().Where(one => !one.Name.StartsWith("ccr.transactions.", StringComparison.Ordinal))
            .Select(one => new[] { $"`{PrometheusExporter.NameOf(one)}`", one.Description! })
            .DistinctBy(row => row[0]).OrderBy(row => row[0], StringComparer.Ordinal));

    [Fact]
    [Trait("Category", "Long")]
    [Needs("promtool")]
    public async Task Promtool_accepts_the_rules_and_their_examples()
    {
        await Tool.SucceedsAsync(["promtool", "check", "rules", "--lint-fatal", PrometheusServer.Rules]);
        string examples = ThisBuild.RepositoryRoot + "tests/Suites/Monitoring/rule-examples.yml";
        await Tool.SucceedsAsync(["promtool", "test", "rules", examples]);
    }

    /// <summary>The Prometheus names of Ccr's instruments, or of those of one meter.</summary>
    internal static List<string> Names(Meter? only = null) =>
        [.. Instruments().Where(one => one.Meter == (only ?? one.Meter)).Select(PrometheusExporter.NameOf)];

    private static List<Instrument> Instruments()
    {
        ManagerGauges.Publish();
        _ = CcrTelemetry.HasListeners; // creates the client's instruments
        Sidecar.SidecarMetrics.Publish();
        List<Instrument> found = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == CcrTelemetry.Name)
            {
                found.Add(instrument);
            }
        };
        listener.Start();
        return found;
    }

    private static string Read(string path) => File.ReadAllText(ThisBuild.RepositoryRoot + path);
}
