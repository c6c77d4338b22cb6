using System.Globalization;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>Write-once values in etcd, which decide the failovers of ARTEMIS.</summary>
internal static class ClusterRegister
{
    /// <summary>Returns the first claimant, and the history of etcd that says so. A restore changes that.</summary>
    public static (string? Winner, UInt128 History) Claim(ClusterConnection cluster, UInt128 pairing, string? claimant)
    {
        string origin = cluster.Origin(), key = cluster.Keys.Witness($"{pairing:x32}");
        TxnResponse response = cluster.OnAnyMember(
            () => cluster.Txn([Ops.Is(key, null)], claimant is null ? [] : [Ops.Put(key, claimant)], Ops.Get(key)));
        return cluster.Verify() == origin && UInt128.TryParse(origin, NumberStyles.HexNumber, null, out UInt128 history)
            ? (response.Succeeded ? claimant : response.Text(0), history)
            : throw new IOException("etcd has just been restored.");
    }

    /// <summary>
    /// Why etcd would reject a claim, or null. The write is in the branch that is not taken: etcd still logs the
    /// request and checks quota and permission, but adds no revision.
    /// </summary>
    public static string? WriteFailure(ClusterConnection cluster)
    {
        string key = cluster.Keys.Witness("probe");
        try
        {
            cluster.OnAnyMember(() => cluster.Txn([Ops.Is(key, null)], [], Ops.Put(key, "probe")));
            return null;
        }
        catch (EtcdException e)
        {
            return e.Message;
        }
    }
}
