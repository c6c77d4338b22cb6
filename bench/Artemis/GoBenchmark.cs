using System.Diagnostics;
using System.Globalization;
using Ccr.Bench.Log;

namespace Ccr.Bench.Artemis;

/// <summary>A static Go server under wrk: in a group with a checkpoint every second, and outside, in turns.</summary>
internal sealed class GoBenchmark : IBenchmark
{
    private const int Rounds = 5;
    private const int Seconds = 3;
    private const double Target = 0.9;

    public string Name => "artemis-go";

    public string Group => "artemis";

    public string Summary => "Throughput of a Go server with a checkpoint every second";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        string[] server = [Path.Combine(scratch.Root, "server"), "127.0.0.1:0"];
        await OutputAsync(
            ["env", "CGO_ENABLED=0", "go", "build", "-o", server[0], JacketedProgram.SourceOf("server.go")],
            cancellation);
        using JacketedProgram inside = JacketedProgram.RunEvery(scratch.Root, "go", 1000, server);
        using Process outside = JacketedProgram.Plain(server);
        try
        {
            string[] addresses =
                [await inside.LineAsync(cancellation), (await outside.StandardOutput.ReadLineAsync(cancellation))!];
            await Task.WhenAll(addresses.Select(address => RateAsync(address, "keep-alive", cancellation)));
            await CompareAsync(report, inside, addresses, "keep-alive", cancellation);
            await CompareAsync(report, inside, addresses, "close", cancellation);
        }
        finally
        {
            outside.Kill();
        }
    }

    private static async Task CompareAsync(
        IReport report, JacketedProgram program, string[] addresses, string connection, CancellationToken cancellation)
    {
        List<(double Inside, double Outside)> rates = [];
        long checkpoints = 0;
        for (int round = 1; round <= Rounds; round++)
        {
            report.Progress($"artemis: Go server, Connection: {connection}, round {round} of {Rounds}");
            double plain = await RateAsync(addresses[1], connection, cancellation);
            checkpoints -= program.LastCommitted().Number;
            rates.Add((await RateAsync(addresses[0], connection, cancellation), plain));
            checkpoints += program.LastCommitted().Number;
        }

        (double inside, double outside) = rates.OrderBy(one => one.Inside / one.Outside).ElementAt(Rounds / 2);
        double ratio = Math.Round(inside / outside, 3);
        report.Add(new Figure(
            $"a Go server, 32 clients, Connection: {connection}, median of {Rounds} rounds", Math.Round(inside),
            "requests/s", $"outside a group: {outside:F0}; {checkpoints} checkpoints in {Rounds * Seconds} s", ratio,
            $"{Target.ToString(CultureInfo.InvariantCulture)} or more",
            ratio >= Target && checkpoints >= Rounds * (Seconds - 1))
            .RatioInRow($"A Go server with `Connection: {connection}`"));
    }

    private static async Task<double> RateAsync(string address, string connection, CancellationToken cancellation)
    {
        string output = await OutputAsync(
            ["wrk", "-t1", "-c32", $"-d{Seconds}s", "-H", $"Connection: {connection}", $"http://{address}/"],
            cancellation);
        return double.Parse(output.Split("Requests/sec:")[1].Split('\n')[0], CultureInfo.InvariantCulture);
    }

    private static async Task<string> OutputAsync(string[] command, CancellationToken cancellation)
    {
        using Process process = JacketedProgram.Plain(command);
        string output = await process.StandardOutput.ReadToEndAsync(cancellation);
        await process.WaitForExitAsync(cancellation);
        return process.ExitCode == 0
            ? output
            : throw new InvalidOperationException($"'{string.Join(' ', command)}' exited with {process.ExitCode}.");
    }
}
