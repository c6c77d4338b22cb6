using System.Diagnostics;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// A small write and its response at a door, with 1 GiB below --files and with 1 MiB. The two services take turns.
/// They have no backup, which would add the same time to both.
/// </summary>
internal sealed class DataSizeBenchmark : IBenchmark
{
    private const int LargeMiB = 1024, WarmTurns = 4, Pairs = 9, RequestsInTurn = 15;
    private const double Target = 1.5;
    private const string MakeData = "head -c ${1}M /dev/urandom >data; sync data";

    public string Name => "artemis-size";

    public string Group => "artemis";

    public string Summary => "Node.js, .NET, Java and Valkey at a door: a response with 1 GiB of files, against 1 MiB";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        string node = Shell.Line(Prerequisites.Find("node"), Ledger("orders.mjs"), "8080");
        string valkey = Prerequisites.Find("valkey-9/bin/valkey-server");
        string dotnet = Shell.Line(ThisBuild.Dotnet, Ledger("Ccr.Ledgers.dll"), "--Logging:LogLevel:Default=Warning");
        string java = Shell.Line(Prerequisites.Find("openjdk-25/bin/java"), Ledger("VirtualOrders.java"));
        (string Name, string Script, string[] Paths)[] services =
        [
            ("Node.js", $"{MakeData}; exec {node} sqlite", ["append", "overwrite"]),
            (".NET", $"{MakeData}; exec {dotnet}", ["append", "overwrite"]),
            ("Java", $"{MakeData}; exec {java}", ["append", "overwrite"]),
            ("Valkey",
                $"python3 {Shell.Line(Ledger("valkey_file.py"))} $1; sync appendonlydir/*; {Shell.Line(valkey)} "
                + "--appendonly yes --auto-aof-rewrite-percentage 0 --loglevel warning >/dev/null & until "
                + $"{Shell.Line(valkey[..^"server".Length] + "cli")} ping 2>&1 | grep -q PONG; do sleep 0.2; done; "
                + $"exec {node} valkey",
                ["orders/one"]),
        ];
        foreach ((string name, string script, string[] paths) in services)
        {
            report.Progress($"{Name}: {name}");
            using LogScratch scratch = new();
            using Service large = new(scratch.Root, script, LargeMiB), small = new(scratch.Root, script, 1);
            await Task.WhenAll(large.ReadyAsync(paths[0], cancellation), small.ReadyAsync(paths[0], cancellation));
            foreach (string path in paths)
            {
                string what = $"{name}, {(path == "overwrite" ? "a write in place" : "an append")}";
                PairedFigure figure = new($"median response, {what}, 1 GiB", "µs", "1 MiB");
                for (int turn = 0; turn < WarmTurns; turn++)
                {
                    await large.MedianUsAsync(path, cancellation);
                    await small.MedianUsAsync(path, cancellation);
                }

                for (int pair = 0; pair < Pairs; pair++)
                {
                    await figure.AddAsync(
                        () => large.MedianUsAsync(path, cancellation), () => small.MedianUsAsync(path, cancellation));
                }

                report.Add(figure.AtMost(Target).RatioInRow(what));
            }
        }
    }

    private static string Ledger(string file) => ThisBuild.OutputOf("Ccr.Ledgers", file);

    private sealed class Service : IDisposable
    {
        private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
        private readonly JacketedProgram _program;

        /// <summary>The script gets the size as $1.</summary>
        internal Service(string root, string script, int mebibytes)
        {
            int port = KeptPort.Take();
            string files = Directory.CreateDirectory(Path.Combine(root, $"files{mebibytes}")).FullName;
            _http.BaseAddress = new Uri($"http://127.0.0.1:{port}/");
            _program = JacketedProgram.RunWith(
                root, $"size{mebibytes}", ["--door", $"127.0.0.1:{port}=8080", "--files", files], "bash", "-c",
                "cd \"$0\"; exec </dev/null; (until grep -q ':1F90 0*:0000 0A' /proc/net/tcp{,6}; do sleep 0.2; done; "
                + $"echo listens) & {script}",
                files, $"{mebibytes}");
        }

        /// <summary>The first response waits for the first checkpoint, and causes a trial restore.</summary>
        internal async Task ReadyAsync(string path, CancellationToken cancellation)
        {
            await _program.LineAsync(cancellation);
            await MedianUsAsync(path, cancellation);
            await _program.ProtectedAsync(cancellation);
        }

        internal async Task<double> MedianUsAsync(string path, CancellationToken cancellation)
        {
            List<double> takenUs = [];
            while (takenUs.Count < RequestsInTurn)
            {
                long began = Stopwatch.GetTimestamp();
                using HttpResponseMessage response =
                    await _http.PostAsync(new Uri(path, UriKind.Relative), null, cancellation);
                response.EnsureSuccessStatusCode();
                takenUs.Add(Stopwatch.GetElapsedTime(began).TotalMicroseconds);
            }

            return Samples.Middle(takenUs);
        }

        public void Dispose()
        {
            _http.Dispose();
            _program.Dispose();
        }
    }
}
