using System.Diagnostics;
using Ccr.Bench.Log;
using Ccr.Demo;

namespace Ccr.Bench.Replicas;

/// <summary>samples/Replicas, built with this source and with the last release.</summary>
internal sealed class StartupBenchmark : IBenchmark
{
    private const string Release = ReleaseBuild.Last;
    private const double TimeTarget = 1.1, MemoryTarget = 1.1;
    private const int PollMs = 10, IdleMs = 1_000;

    public string Name => "replicas-startup";

    public string Group => ReplicaServers.Group;

    public string Summary => "Startup time and idle memory of an AddCcr application, against the last release";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building {Release}, once");
        string released = await ReleaseBuild.OfAsync(Release, "samples/Replicas", "Replicas.dll");
        string[] programs = [ThisBuild.OutputOf("Replicas", "Replicas.dll"), released];
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        using LogScratch home = new();
        PairedFigure time = new("time until ready", "ms", Release), memory = new("idle memory", "MiB", Release);
        for (int pair = -1; pair < (ReplicaServers.IsQuick ? 1 : 7); pair++)
        {
            report.Progress($"{Name}: pair {pair + 1}");
            (double Ms, double MiB)[] seen = new (double, double)[2];
            foreach (int which in pair % 2 == 0 ? [0, 1] : (int[])[1, 0])
            {
                seen[which] = await MeasureAsync(programs[which], servers, $"{home.Root}/{which}", cancellation);
            }

            if (pair >= 0) // the first start creates the tables
            {
                time.Add(seen[0].Ms, seen[1].Ms);
                memory.Add(seen[0].MiB, seen[1].MiB);
            }
        }

        await servers.RequireStoreAsync("shop");
        report.Add(time.AtMost(TimeTarget));
        report.Add(memory.AtMost(MemoryTarget));
    }

    private static async Task<(double Ms, double MiB)> MeasureAsync(
        string program, ReplicaServers servers, string home, CancellationToken cancellation)
    {
        string url = $"http://127.0.0.1:{KeptPort.Take()}/";
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(url) };
        string[] settings = [$"Urls={url}", "Logging:LogLevel:Default=None", servers.Setting(0), servers.Setting(1)];
        ProcessStartInfo start = new("dotnet", [program, .. settings])
        {
            WorkingDirectory = Path.GetDirectoryName(program),
            Environment = { ["HOME"] = Directory.CreateDirectory(home).FullName, ["XDG_DATA_HOME"] = home },
        };
        long since = Stopwatch.GetTimestamp();
        using Process process = Process.Start(start)!;
        try
        {
            while (!await IsReadyAsync(http, cancellation))
            {
                await Task.Delay(PollMs, cancellation);
                if (process.HasExited || Stopwatch.GetElapsedTime(since) > TimeSpan.FromMinutes(2))
                {
                    throw new InvalidOperationException($"{program} has not become ready.");
                }
            }

            double ms = Stopwatch.GetElapsedTime(since).TotalMilliseconds;
            await Task.Delay(IdleMs, cancellation);
            process.Refresh();
            return (ms, process.WorkingSet64 / (double)(1 << 20));
        }
        finally
        {
            await TwoNode.ChildProcess.SignalAsync(process, "TERM");
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static async Task<bool> IsReadyAsync(HttpClient http, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage health = await http.GetAsync(new Uri("ready", UriKind.Relative), cancellation);
            return health.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false; // it does not listen yet
        }
    }
}
