using Ccr.Artemis;
using Ccr.Client;
using Ccr.Clustering;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Ccrctl.Commands;

/// <summary>--witness cluster: the etcd of the node's cluster decides a failover.</summary>
internal sealed class ClusterWitness(ClusterOptions options) : IWitness
{
    private readonly ClusterConnection _cluster = new(options, NullLogger.Instance);

    /// <summary>Null at a node that is in no cluster. There, "cluster" is the name of a node.</summary>
    public static IWitness? Open(string managerSocket)
    {
        try
        {
            NodeLayout node = new(Path.GetDirectoryName(Path.GetFullPath(managerSocket))!);
            return MemberFile.Read(node) is { } member ? new ClusterWitness(member.Cluster) : null;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException($"{e.Message} Run the group as the node's user.", e);
        }
    }

    public async Task<WitnessAnswer> SendAsync(UInt128 pairing, string? claimant, CancellationToken cancellation)
    {
        (string? winner, UInt128 history) =
            await Task.Run(() => ClusterRegister.Claim(_cluster, pairing, claimant), cancellation)
                .WaitAsync(cancellation);
        string? failure = winner is not null ? null
            : await Task.Run(() => ClusterRegister.WriteFailure(_cluster), cancellation).WaitAsync(cancellation);
        return new WitnessAnswer(winner, history, failure);
    }

    public ValueTask DisposeAsync()
    {
        _cluster.Dispose();
        return ValueTask.CompletedTask;
    }
}
