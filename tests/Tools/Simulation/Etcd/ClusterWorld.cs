using System.Text.Json;
using Ccr.Client;
using Ccr.Clustering;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Simulation;

internal sealed record ClusterTotals(
    int Nodes, int Committed, int RolledBack, int Takeovers, int MixedOrInDoubt, long EtcdMessages, long LinkMessages);

/// <summary>
/// ./ccr sim --cluster: nodes with the product's store, heartbeat, watch and lookups on a simulated etcd. Each
/// transaction involves three random nodes. Two more coordinators are lost, one before its decision and one after.
/// </summary>
internal sealed class ClusterWorld
{
    private const long SecondUs = 1_000_000;
    private const int Lost = 2, Seconds = 22;

    private int _takeovers;

    public SimClock Clock { get; } = new();

    public Dictionary<string, SimClusterManager> Listening { get; } = [];

    public Dictionary<(AtomicActionId Action, string Server), Outcome> Branches { get; } = [];

    public long LinkMessages { get; set; }

    /// <summary>Changes the number of nodes and that of transactions separately.</summary>
    public static int Print(ulong seed, TextWriter output, bool json)
    {
        ClusterTotals[] runs = [.. new[] { (250, 1_000), (1_000, 1_000), (1_000, 4_000) }
            .Select(size => new ClusterWorld().Run((int)seed, size.Item1, size.Item2))];
        output.WriteLine(json ? JsonSerializer.Serialize(new { runs }, JsonSerializerOptions.Web) : string.Join(
            '\n',
            runs.Select(run => $"{run.Nodes} nodes, {Seconds} s: {run.Committed} committed, {run.Takeovers} takeovers, "
                + $"{run.MixedOrInDoubt} mixed or in doubt; messages: {run.EtcdMessages} with etcd, "
                + $"{run.LinkMessages} between nodes")));
        return runs.Any(run => run.MixedOrInDoubt > 0) ? 1 : 0;
    }

    public ClusterTotals Run(int seed, int nodes, int transactions)
    {
        Random random = new(seed);
        using SimEtcd etcd = new(Clock);
        SimClusterManager[] managers =
            [.. Enumerable.Range(0, nodes).Select(number => Start($"n{number}", etcd, random.NextInt64(SecondUs)))];
        (managers[0].DiesDecided, managers[1].DiesDecided) = (false, true);
        for (int number = 0; number < Lost + transactions; number++)
        {
            int[] three =
                [.. Enumerable.Range(0, int.MaxValue).Select(_ => random.Next(Lost, nodes)).Distinct().Take(3)];
            SimClusterManager root = managers[number < Lost ? number : three[0]];
            Clock.In(SecondUs + random.NextInt64(SecondUs), () => root.Run([$"n{three[1]}", $"n{three[2]}"]));
        }

        Clock.RunUntil(Clock.NowUs + (Seconds * SecondUs));
        ILookup<Outcome, AtomicActionId> outcomes = Branches.GroupBy(one => one.Key.Action, one => one.Value).ToLookup(
            ends => ends.ToArray() is [var first, var second] && first == second ? first : Outcome.InDoubt,
            ends => ends.Key);
        return new ClusterTotals(
            nodes, outcomes[Outcome.Committed].Count(), outcomes[Outcome.RolledBack].Count(), _takeovers,
            outcomes[Outcome.InDoubt].Count(), etcd.Messages, LinkMessages);
    }

    private SimClusterManager Start(string name, SimEtcd etcd, long phaseUs)
    {
        ClusterConnection cluster = new(new ClusterOptions(), etcd, NullLogger.Instance, new SimTime(Clock));
        ClusterStore store = new(cluster, new ClusterMember(name, new NodeLayout(name)) { HasDirectory = false });
        ClusterPlaces places = new(cluster, () => [new Place(name, NodeName.Parse(name), "sim", 1, [])]);
        _ = store.Watch.WatchAsync(CancellationToken.None);
        SimClusterManager own = new SimClusterManager(this, store.TryClaimName()!, places).Start();
        Clock.In(phaseUs, Beat);
        return own;

        void Beat()
        {
            if (own.IsUp)
            {
                foreach (ClusterSlot slot in store.Abandoned.Select(store.TryTakeOver).OfType<ClusterSlot>())
                {
                    new SimClusterManager(this, slot, places).Start();
                    _takeovers++;
                }

                store.Heartbeat.Beat();
                places.Heartbeat.Beat();
                Clock.In((long)cluster.Interval.TotalMicroseconds, Beat);
            }
        }
    }
}
