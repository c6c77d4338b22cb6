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
}
