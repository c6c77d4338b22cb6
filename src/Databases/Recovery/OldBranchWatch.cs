using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// Warns once about each branch of another log that stays prepared in one database. A young branch is normal, because
/// replicas and other nodes commit in the same database.
/// </summary>
internal sealed class OldBranchWatch(string database, ManagerIdentity self, ILogger logger)
{
    /// <summary>A branch of this age is not part of an ordinary commit.</summary>
    public const int OldMs = HealthLimits.PreparedMs;

    private const int LastingMs = 2_000;

    private HashSet<string> _reported = [];

    /// <summary>The last scan showed a branch of Ccr that has been prepared for more than a moment.</summary>
    public bool HasLasting { get; private set; }

    /// <summary>Processes the result of a scan, and returns Ccr's branches in it.</summary>
    public List<AgedBranch> Look(IReadOnlyList<PreparedBranch> shown)
    {
        List<AgedBranch> all = [.. shown.Where(one => one.IsHere && (!one.IsForeign || one.IsOfNewerRelease))
            .Select(one => new AgedBranch(one, Math.Max(0, (long)one.KnownAge.TotalMilliseconds), IsOwn(one)))];
        HasLasting = all.Exists(one => one.AgeMs >= LastingMs);
        List<string> old = [.. all.Where(one => !one.IsOwn && one.AgeMs >= OldMs).Select(one => one.Branch.NativeName)];
        old.RemoveAll(Interlocked.Exchange(ref _reported, [.. old]).Contains);
        if (old.Count > 0)
        {
            DatabasesLog.OldBranches(logger, database, old.Count, OldMs / 1000, Printable.Of(old[0]));
        }

        return all;
    }

    private bool IsOwn(PreparedBranch found) => Claim.Of(found, self, database)?.Promised is { } promised
        && promised.Log == self.Log && promised.Epoch <= self.Epoch;
}

/// <summary>A prepared branch, its age as far as that is known, and whether this manager has to finish it.</summary>
internal sealed record AgedBranch(PreparedBranch Branch, long AgeMs, bool IsOwn);
