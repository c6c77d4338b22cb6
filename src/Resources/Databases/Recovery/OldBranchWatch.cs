using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// Tracks the age of Ccr's prepared branches in one database, and warns once of each branch of another log that stays
/// prepared. A young one is normal: replicas and other nodes commit in the same database.
/// </summary>
internal sealed class OldBranchWatch(string database, ManagerIdentity self, ILogger logger)
{
    /// <summary>A branch of this age is not part of an ordinary commit.</summary>
    public const int OldMs = HealthLimits.PreparedMs;

    private const int LastingMs = 2_000;

    private readonly Lock _lock = new();
    private Dictionary<string, (long SinceMs, bool IsReported)> _seen = [];

    /// <summary>The last scan showed a branch of Ccr that has been prepared for more than a moment.</summary>
    public bool HasLasting { get; private set; }

    /// <summary>Takes the result of a scan, and returns Ccr's branches in it.</summary>
    public List<AgedBranch> Look(IReadOnlyList<PreparedBranch> shown, long nowMs)
    {
        List<AgedBranch> all = [];
        List<PreparedBranch> old = [];
        lock (_lock)
        {
            Dictionary<string, (long SinceMs, bool IsReported)> seen = [];
            foreach (PreparedBranch one in shown.Where(one => one.IsHere && (!one.IsForeign || one.IsOfNewerRelease)))
            {
                // MySQL and MariaDB do not tell the age of a branch.
                (long sinceMs, bool isReported) = _seen.GetValueOrDefault(
                    one.NativeName, (nowMs - (long)(one.Age?.TotalMilliseconds ?? 0), false));
                bool isOld = nowMs - sinceMs >= OldMs, isOwn = IsOwn(one);
                seen[one.NativeName] = (sinceMs, isOld);
                all.Add(new AgedBranch(one, Math.Max(0, nowMs - sinceMs), isOwn));
                if (isOld && !isReported && !isOwn)
                {
                    old.Add(one);
                }
            }

            (_seen, HasLasting) = (seen, all.Exists(one => one.AgeMs >= LastingMs));
        }

        if (old.Count > 0)
        {
            DatabasesLog.OldBranches(logger, database, old.Count, OldMs / 1000, Printable.Of(old[0].NativeName));
        }

        return all;
    }

    private bool IsOwn(PreparedBranch found) => Claim.Of(found, self, database)?.Promised is { } promised
        && promised.Log == self.Log && promised.Epoch <= self.Epoch;
}

/// <summary>A prepared branch, its age as far as that is known, and whether this manager has to finish it.</summary>
internal sealed record AgedBranch(PreparedBranch Branch, long AgeMs, bool IsOwn);
