using System.Diagnostics;
using Ccr.Client;
using Ccr.Demo;
using Ccr.Protocol.Messages;

namespace Ccr.Bench.TwoNode;

/// <summary>Two nodes with their logs in three local members of etcd, and two with directories, taking turns.</summary>
internal sealed class ClusterBenchmark : IBenchmark
{
    private const int Clients = 64, Seconds = 2, WarmUpRounds = 7, Rounds = 5, LeaseSeconds = 5, SettleMs = 100;

    private readonly Stack<IDisposable> _started = [];

    public string Name => "cluster";

    public string Group => "cluster";

    public string Summary => "Two-node transactions with the log in etcd, and the locks of a lost coordinator";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LocalEtcd etcd = new(3);
        await etcd.StartAsync(cancellation);

        // Beside the members' data, so that all logs are on one disk.
        string plain = Path.Combine(etcd.Folder, "plain"), shared = Path.Combine(etcd.Folder, "shared");
        try
        {
            report.Progress("cluster: starting two pairs of nodes");
            await StartPairAsync(plain);
            ServiceProcess coordinator = await StartPairAsync(shared, "--cluster", etcd.Urls);
            List<(double Directory, double Etcd)> rounds = [];
            for (int round = -WarmUpRounds; round < Rounds; round++)
            {
                report.Progress(round < 0 ? "cluster: warming up" : $"cluster: round {round + 1} of {Rounds}");
                rounds.Add((await RateAsync(plain), await RateAsync(shared)));
            }

            (double directory, double rate) =
                rounds.TakeLast(Rounds).OrderBy(one => one.Etcd / one.Directory).ElementAt(Rounds / 2);
            report.Add(new Figure(
                $"two-node action with the log in etcd, {Clients} Clients", rate, "a second",
                $"in a directory: {directory:0}", Math.Round(rate / directory, 2), "0.4 or more",
                rate / directory >= 0.4).RatioInRow("Throughput at 64 clients, against log directories"));
            double locked = (await LockedAsync(shared, coordinator, cancellation)).TotalSeconds;
            report.Add(new Figure(
                "kill -9 of a coordinator, until its subordinate's locks are free", Math.Round(locked, 2), "s",
                $"the lease: {LeaseSeconds}", Math.Round(locked / LeaseSeconds, 2), "at most 2 s beyond the lease",
                locked <= LeaseSeconds + 2)
                .ValueInRow("Time from the loss of a node until its subordinate's locks are free"));
        }
        finally
        {
            while (_started.TryPop(out IDisposable? process))
            {
                process.Dispose();
            }
        }
    }

    private static async Task<double> RateAsync(string root) =>
        (await NodePair.LoadAsync("clients", Path.Combine(root, "tokyo"), Clients, Seconds)).Count / (double)Seconds;

    /// <summary>Under load, so that the subordinate has branches in every state.</summary>
    private static async Task<TimeSpan> LockedAsync(string root, ServiceProcess coordinator, CancellationToken cancel)
    {
        await using CcrClient client = await CcrClient.ConnectAsync(
            new NodeLayout(Path.Combine(root, "tokyo")).ManagerSocket, null, cancel);
        await using Ccrctl.Nodes.OperatorClient osaka =
            await Ccrctl.Nodes.OperatorClient.ConnectAsync(new NodeLayout(Path.Combine(root, "osaka")), cancel);
        int committed = 0;
        _ = Parallel.ForAsync(
            0, int.MaxValue, new ParallelOptions { MaxDegreeOfParallelism = Clients }, async (_, stop) =>
        {
            AtomicAction action = await client.TransOpenAsync(["tokyo.noop", "osaka.noop"], null, stop);
            await action.TransCloseAsync(cancellation: stop);
            Interlocked.Increment(ref committed);
        });
        await Until.TrueAsync(() => committed > 1_000, "the load runs");

        // Transactions move in batches, so at some moments none is in doubt. A pause finds one at which some are.
        using Process process = Process.GetProcessById(coordinator.Id);
        long pausedAt = 0;
        await Until.TrueAsync(
            async () =>
            {
                await ChildProcess.SignalAsync(process, "CONT");
                await Task.Delay(SettleMs, cancel);
                pausedAt = Stopwatch.GetTimestamp();
                await ChildProcess.SignalAsync(process, "STOP");
                await Task.Delay(SettleMs, cancel);
                return (await osaka.ActionsAsync(null, false, Clients, cancel)).Items
                    .Any(one => one.Outcome == Outcome.InDoubt);
            },
            "a branch is in doubt");
        coordinator.Kill();
        await Until.PromptlyAsync(
            async () => (await osaka.ActionsAsync(null, false, 1, cancel)).Items is [], "osaka has ended all branches",
            30_000);
        return Stopwatch.GetElapsedTime(pausedAt);
    }

    /// <summary>Returns the manager of tokyo.</summary>
    private async Task<ServiceProcess> StartPairAsync(string root, params string[] more)
    {
        string address = $"127.0.0.1:{KeptPort.Take()}";
        await StartNodeAsync(root, "osaka", ["--listen", address, .. more]);
        return await StartNodeAsync(root, "tokyo", ["--peer", $"osaka={address}", .. more]);
    }

    private async Task<ServiceProcess> StartNodeAsync(string root, string node, string[] more)
    {
        NodeLayout layout = new(Path.Combine(root, node));
        layout.Prepare();
        ServiceProcess manager = ServiceProcess.Start(
            "manager", ["--node", node, "--data", layout.Root, "--lanes", "1", "--trace", "false", .. more], null,
            layout.Root + ".txt");
        _started.Push(manager);
        await Until.TrueAsync(() => File.Exists(layout.ManagerAddressFile), $"{node} is up");
        _started.Push(await ChildProcess.StartAsync("server", node, layout.Root));
        return manager;
    }
}
