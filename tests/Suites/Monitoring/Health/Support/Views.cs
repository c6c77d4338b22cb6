using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Ccr.Health.Tests;

/// <summary>The four views of a manager: ccrctl check, the metrics, the console's data and the health check.</summary>
internal sealed class Views(Running manager, Running application, ITestOutputHelper output)
{
    private static readonly string[] Levels = ["ok", "warning", "critical", "unknown"];

    /// <summary>A look that takes longer waits for a timeout or for the CPU. It counts as this much.</summary>
    private static readonly TimeSpan LookMax = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Promised = TimeSpan.FromSeconds(30);

    /// <summary>Waits until no view has any problem.</summary>
    public Task HealthyAsync() => ShowAsync("Healthy");

    /// <summary>Waits until every view has exactly these kinds of problems. Returns what check prints then.</summary>
    public async Task<string> ShowAsync(string status, params string[] kinds)
    {
        string wanted = Sorted(kinds), seen = "";
        Stopwatch watch = Stopwatch.StartNew(), look = Stopwatch.StartNew();
        TimeSpan counted = TimeSpan.Zero;
        await Running.WaitAsync(
            async () =>
            {
                Assert.True(counted < Promised, $"Not within {Promised.TotalSeconds} s: {status} {wanted}, but {seen}");
                counted += look.Elapsed < LookMax ? look.Elapsed : LookMax;
                look.Restart();
                (int code, seen) = await manager.TryAsync(["check", "--json"]);
                Assert.Equal(Levels[code], (string?)JsonNode.Parse(seen)!["level"]);
                bool isInCheck = KindsOf(seen) == wanted;
                seen = JsonNode.Parse(seen)!["problems"]!.ToJsonString();
                return isInCheck && (seen = await OthersAsync())
                    == $"metrics: {wanted}; page: {wanted}; health check: {status} {wanted}";
            },
            () => $"{status} {wanted}, but {seen}");
        output.WriteLine($"All views show [{wanted}] after {watch.Elapsed.TotalSeconds:0.0} s.");
        return (await manager.TryAsync(["check"])).Text;
    }

    private static string Sorted(IEnumerable<string> kinds) => string.Join(' ', kinds.Distinct().Order());

    private static string KindsOf(string json) =>
        Sorted(JsonNode.Parse(json)!["problems"]!.AsArray().Select(one => (string)one!["kind"]!));

    private async Task<string> OthersAsync()
    {
        try
        {
            MatchCollection series = Regex.Matches(
                await manager.GetAsync("/metrics"), "ccr_problems\\{.*?ccr_kind=\"(.*?)\".*\\} (\\d+)");
            string metrics = series.Count == 0 ? "missing"
                : Sorted(series.Where(one => one.Groups[2].Value != "0").Select(one => one.Groups[1].Value));
            string page = KindsOf(await manager.GetAsync(manager == application ? "/ccr/api/state" : "/api/state"));
            string[] health = (await application.GetAsync("/health")).Split(' ');
            return $"metrics: {metrics}; page: {page}; health check: {health[0]} {Sorted(health[1..])}";
        }
        catch (HttpRequestException e)
        {
            return e.Message; // a node that has just started may not listen yet
        }
    }
}
