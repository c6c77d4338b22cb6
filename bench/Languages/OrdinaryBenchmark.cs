using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Bench.Db;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Bench.Languages;

/// <summary>pgbench works outside any transaction of Ccr, through the sidecar and through PgBouncer in turns.</summary>
internal sealed partial class OrdinaryBenchmark : IBenchmark
{
    private const double Target = 0.9;
    private const int WarmSeconds = 8;

    private static readonly string[] s_scripts = ["select-only", "simple-update"];

    public string Name => "languages-ordinary";

    public string Group => "languages";

    public string Summary => "Ordinary work through the sidecar, against PgBouncer in session mode";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using ReplicaServers servers = await ReplicaServers.StartAsync();
        (PostgreSqlCluster server, string database) = (servers.All[0], DbAddresses.Names[0]);
        await using PgBouncer pooler = await PgBouncer.StartAsync(server, 16, server.Port, "pool_mode = session");
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "ordinary", $"Ccr:Databases:{database}:Connection={server.TcpConnectionString(database)}");
        await PgbenchAsync(server.Port, "--initialize", "--scale=4");
        await RateAsync(sidecar.PostgreSqlPort, s_scripts[1], clients: 4, ReplicaServers.IsQuick ? 1 : WarmSeconds);
        foreach (string script in s_scripts)
        {
            foreach (int clients in (int[])[1, 16])
            {
                PairedFigure figure = new($"{script}, {DbFigures.Clients(clients)}", "a second", "PgBouncer");
                report.Progress($"{Name}: {script}, {DbFigures.Clients(clients)}");
                for (int left = ReplicaServers.IsQuick ? 1 : 5; left > 0; left--)
                {
                    cancellation.ThrowIfCancellationRequested();
                    await figure.AddAsync(
                        () => RateAsync(sidecar.PostgreSqlPort, script, clients),
                        () => RateAsync(pooler.Port, script, clients));
                }

                report.Add(figure.AtLeast(Target)
                    .RatioInRow($"pgbench's `{script}` outside a transaction, against PgBouncer in session mode"));
            }
        }
    }

    private static async Task<double> RateAsync(int port, string script, int clients, int seconds = 1)
    {
        string output = await PgbenchAsync(
            port, "--no-vacuum", "--protocol=extended", $"--builtin={script}", $"--client={clients}",
            $"--time={seconds}");
        return double.Parse(Rate().Match(output).Groups[1].ValueSpan, CultureInfo.InvariantCulture);
    }

    private static async Task<string> PgbenchAsync(int port, params string[] options)
    {
        ProcessResult result = await new TestCommand(
        [
            PostgreSqlPrograms.Find("pgbench"), "--host=127.0.0.1", $"--port={port}", "--username=ccr", .. options,
            DbAddresses.Names[0],
        ]).RunAsync();
        return result.ExitCode == 0 ? result.Output : throw new InvalidOperationException($"pgbench failed: {result}");
    }

    [GeneratedRegex(@"tps = ([0-9.]+)")]
    private static partial Regex Rate();
}
