using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Ccr.Artemis;
using Ccr.Bench.Log;
using Ccr.Bench.TwoNode;
using Ccr.Client;
using static Ccr.Bench.Artemis.Samples;

namespace Ccr.Bench.Artemis;

/// <summary>
/// nginx, an application server in Python and PostgreSQL as one group with a backup, loaded as through a door: some
/// clients order at once, then a checkpoint is taken, and only then they order again. Both nodes are on this machine
/// and its one disk, under TLS.
/// </summary>
internal sealed class ServiceBenchmark : IBenchmark
{
    private const int Clients = 4;
    private const int Rounds = 100;
    private const int WarmingRounds = 200;
    private static readonly TimeSpan WarmingMost = TimeSpan.FromSeconds(5);

    public string Name => "artemis-service";

    public string Group => "artemis";

    public string Summary => "nginx, Python and PostgreSQL under load: pause, and time to a commit on two nodes";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        foreach (string buffers in (string[])["128MB", "16MB"])
        {
            report.Progress($"artemis-service: shared_buffers = {buffers}");
            using LogScratch scratch = new();
            using NodePair nodes = await NodePair.StartAsync(scratch.Root, withTls: true);
            using JacketedProgram backup = JacketedProgram.KeepBackup(
                Path.Combine(scratch.Root, "b"), "shop", nodes.Osaka, new GroupSettings().Keep);
            await backup.LineAsync(cancellation);
            string work = Directory.CreateDirectory(Path.Combine(scratch.Root, "work")).FullName;
            string data = Directory.CreateDirectory(Path.Combine(work, "data")).FullName;
            int port = FreePort();
            using JacketedProgram shop = JacketedProgram.Serve(
                Path.Combine(scratch.Root, "a"), "shop", nodes.Tokyo, ["--backup", "osaka", "--files", data],
                "/bin/bash", JacketedProgram.SourceOf("service.sh"), work, $"{port}", buffers);
            await shop.LineAsync(cancellation);
            await using CcrClient client = await CcrClient.ConnectAsync(
                new NodeLayout(nodes.Tokyo).ManagerSocket, null, cancellation);
            await MeasureAsync(report, $"shared_buffers = {buffers}", shop, client, port, cancellation);
            await shop.KillAsync(cancellation);
        }
    }

    private static async Task MeasureAsync(
        IReport report, string size, JacketedProgram shop, CcrClient client, int port, CancellationToken cancellation)
    {
        using HttpClient http = new() { BaseAddress = new Uri($"http://127.0.0.1:{port}/") };
        await shop.CommitAsync(client, cancellation);
        Stopwatch watch = Stopwatch.StartNew();
        for (int round = 0; round < WarmingRounds && watch.Elapsed < WarmingMost; round++)
        {
            await OrderAsync(http, cancellation);
            await shop.CommitAsync(client, cancellation);
        }

        List<double> orderMs = [], commitMs = [], pauseMs = [], stored = [];
        for (int round = 0; round < Rounds; round++)
        {
            watch.Restart();
            await OrderAsync(http, cancellation);
            orderMs.Add(watch.Elapsed.TotalMilliseconds);
            watch.Restart();
            await shop.CommitAsync(client, cancellation);
            commitMs.Add(watch.Elapsed.TotalMilliseconds);
            CheckpointFigures figures = shop.LastCommitted().Figures;
            pauseMs.Add(figures.PauseNs / 1e6);
            stored.Add(figures.StoredOctets / 1024.0);
        }

        string orders = $"{Clients} orders at once";
        report.Add(Against($"{size}: pause, median of {Rounds}", Middle(pauseMs), "ms", orders, Middle(orderMs)));
        report.Add(Against($"{size}: until committed on both nodes", Middle(commitMs), "ms", orders, Middle(orderMs)));
        report.Add(Against($"{size}: 90 % of them within", Within(commitMs, 0.9), "ms", "median", Middle(commitMs)));
        report.Add(new Figure($"{size}: stored", Math.Round(Middle(stored)), "KiB", null, null, null, true));
    }

    private static Task<string[]> OrderAsync(HttpClient http, CancellationToken cancellation) =>
        Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => http.GetStringAsync((Uri?)null, cancellation)));

    private static int FreePort()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}
