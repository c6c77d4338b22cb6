using System.Globalization;
using Ccr.Bench.Replicas;
using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Messages;

/// <summary>Local handlers beside two job libraries. Each has a process, and a database on the same server.</summary>
internal sealed class LocalHandlerBenchmark : IBenchmark
{
    private const string Peers = "the better of Wolverine and Hangfire";
    private const int Pairs = 7, WarmUps = 10;

    public string Name => "messages-local";

    public string Group => "messages";

    public string Summary => "Local handlers against Wolverine's durable local queue and Hangfire";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        // The three processes keep their pools open at the same time.
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync("max_connections=400");
        using ChildProcess ccr = await StartAsync(server, "ccr");
        using ChildProcess wolverine = await StartAsync(server, "wolverine");
        using ChildProcess hangfire = await StartAsync(server, "hangfire");
        foreach (int senders in (int[])[1, 8, 64])
        {
            PairedFigure rate = new($"messages handled, {senders} senders", "a second", Peers);
            for (int pair = 0; pair < Pairs; pair++)
            {
                cancellation.ThrowIfCancellationRequested();
                string question = $"rate {senders}";
                await rate.AddAsync(
                    () => AskAsync(ccr, question),
                    async () => Math.Max(await AskAsync(wolverine, question), await AskAsync(hangfire, question)));
            }

            report.Add((senders == 1 ? rate.WithoutTarget() : rate.AtLeast(2))
                .RatioInRow($"Local handlers, against {Peers}"));
        }

        double delayMs = await AskAsync(ccr, "delay 101") / 1_000;
        report.Add(new Figure(
            "median time from the commit to the handler's start", Math.Round(delayMs, 2), "ms", null, null,
            "10 or less", delayMs <= 10));
    }

    private static async Task<ChildProcess> StartAsync(PostgreSqlCluster server, string queue)
    {
        await server.ExecuteAsync($"CREATE DATABASE {queue}");
        await server.ExecuteAsync("CREATE TABLE sales (id int NOT NULL)", queue);
        ChildProcess process = await ChildProcess.StartOfAsync(
            ThisBuild.OutputOf("Ccr.LocalQueues", "Ccr.LocalQueues.dll"), [queue, server.TcpConnectionString(queue)]);
        for (int turn = 0; turn < WarmUps; turn++)
        {
            await AskAsync(process, turn < WarmUps / 2 ? "rate 8" : "rate 1"); // one sender leaves the JIT a core
        }

        return process;
    }

    private static async Task<double> AskAsync(ChildProcess process, string question) =>
        double.Parse(await process.AskAsync(question), CultureInfo.InvariantCulture);
}
