using System.Collections.Concurrent;

namespace Ccr.Client;

/// <summary>
/// Sets of databases of which the manager has lately shown that it knows them all, by taking an action over them. Only
/// then may one of them decide without it: whatever is left behind, the manager has to recover. The proof is made anew
/// every ten seconds, by one action; the others go on meanwhile. Databases that have registered themselves with a
/// manager of this process need no proof (<see cref="IRegisteredBranch"/>).
/// </summary>
internal sealed class ProvenDatabases(TimeProvider time)
{
    private static readonly TimeSpan Lasts = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, Proof> _proofs = new(StringComparer.Ordinal);

    /// <summary>False for whoever has to make the next proof.</summary>
    public bool Has(string databases)
    {
        if (!_proofs.TryGetValue(databases, out Proof? proof))
        {
            return false;
        }

        TimeSpan age = time.GetElapsedTime(proof.MadeAt);
        return age < Lasts || (age < Lasts * 2 && Interlocked.Exchange(ref proof.IsBeingRenewed, 1) == 1);
    }

    /// <summary>The manager has committed an action over them.</summary>
    public void Add(string databases) => _proofs[databases] = new Proof(time.GetTimestamp());

    private sealed class Proof(long madeAt)
    {
        public int IsBeingRenewed;

        public long MadeAt { get; } = madeAt;
    }
}
