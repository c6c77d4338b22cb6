using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Ccr.Bench.Load;

/// <summary>One run of the HTTP load generator wrk. Failed requests do not count as throughput.</summary>
internal sealed partial record Wrk(double PerSecond, double P99Ms, double Failed)
{
    internal static async Task<Wrk> RunAsync(Uri url, int connections, int seconds, CancellationToken cancellation)
    {
        using Process wrk = Process.Start(
            new ProcessStartInfo("wrk", $"-t1 -c{connections} -d{seconds}s --timeout 60s --latency {url}")
            {
                RedirectStandardOutput = true,
            })!;
        string output = await wrk.StandardOutput.ReadToEndAsync(cancellation);
        await wrk.WaitForExitAsync(cancellation);
        if (Summary().Match(output) is not { Success: true, Groups: var found })
        {
            throw new InvalidOperationException($"wrk printed no result: {output}");
        }

        double unitMs = found["unit"].Value switch { "us" => 0.001, "ms" => 1, "s" => 1_000, _ => 60_000 };
        double succeeded = 1 - (Number("failed") / Math.Max(1, Number("all")));
        return new Wrk(Number("rate") * succeeded, Number("p99") * unitMs, Number("failed"));

        double Number(string name) =>
            found[name].Success ? double.Parse(found[name].Value, CultureInfo.InvariantCulture) : 0;
    }

    [GeneratedRegex(@"99%\s+(?<p99>[\d.]+)(?<unit>\w+)\s+(?<all>\d+) requests.*\n(.*Socket.*\n)?"
        + @"(.*responses: (?<failed>\d+)\n)?Requests/sec:\s+(?<rate>[\d.]+)")]
    private static partial Regex Summary();
}
