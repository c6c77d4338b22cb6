using System.Globalization;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Bench.Load;

/// <summary>What health checks, metrics and the console cost an application and its database server.</summary>
internal sealed class WatchedBenchmark : IBenchmark
{
    private const int Pairs = 9, TurnSeconds = 2, WarmUpSeconds = 20, Looks = 200;

    public string Name => "load-watched";

    public string Group => "load";

    public string Summary => "The web application with health checks, metrics and an open console, and without";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster orders = await LoadBenchmark.StartServerAsync();
        await using PostgreSqlCluster stock = await LoadBenchmark.StartServerAsync();
        await using LoadApplication watched = await LoadBenchmark.StartAsync(
            orders.Port, stock.Port, usesCcr: true, "Watched=true", "Environment=Development");
        await using LoadApplication plain = await LoadBenchmark.StartAsync(
            orders.Port, stock.Port, usesCcr: true, "Environment=Development");
        await TurnAsync(watched, WarmUpSeconds);
        await TurnAsync(plain, WarmUpSeconds);
        PairedFigure throughput = new("RunAsync, 64 connections", "1/s", "none of them");
        for (int pair = 0; pair < Pairs; pair++)
        {
            report.Progress($"{Name}: pair {pair + 1}");
            await throughput.AddAsync(() => TurnAsync(watched, TurnSeconds), () => TurnAsync(plain, TurnSeconds));
        }

        report.Add(throughput.AtLeast(0.97));

        await orders.ExecuteAsync("BEGIN; UPDATE accounts SET balance = 0 WHERE id = 1; PREPARE TRANSACTION 'other'");
        PairedFigure look = new("server CPU for a look at prepared branches", "ms", "JIT off");
        await look.AddAsync(
            () => LookAsync(orders, "", cancellation), () => LookAsync(orders, "-c jit=off", cancellation));
        report.Add(look.AtMost(2));

        // The page asks every two seconds. Probes and Prometheus ask less often.
        async Task<double> TurnAsync(LoadApplication app, int seconds)
        {
            Task<Wrk> load = Wrk.RunAsync(new Uri(app.Address, "/transfer/run"), 64, seconds, cancellation);
            for (int i = 0; app == watched && i < seconds / 2; i++)
            {
                await Task.Delay(1_000, cancellation);
                string[] paths = ["/ccr/api/state", "/ccr/api/activity", "/health", "/metrics"];
                await Task.WhenAll([.. paths.Select(app.GetAsync), Task.Delay(1_000, cancellation)]);
            }

            return (await load).PerSecond;
        }
    }

    private static async Task<double> LookAsync(PostgreSqlCluster server, string options, CancellationToken cancel)
    {
        await using NpgsqlConnection connection = new(server.TcpConnectionString(more: $"Options='{options}'"));
        await connection.OpenAsync(cancel);
        double before = Nanoseconds();
        for (int i = 0; i < Looks; i++)
        {
            await new PostgreSqlDialect().OrphansAsync(connection, cancel);
        }

        return (Nanoseconds() - before) / 1e6 / Looks;

        double Nanoseconds() => double.Parse(
            File.ReadAllText($"/proc/{connection.ProcessID}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture);
    }
}
