using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Reports another program's prepared transactions in one database, if sessions wait for them.</summary>
internal sealed class ForeignBranchWatch
{
    /// <summary>
    /// How long a branch counts as blocking. Waiting sessions time out and retry, and the reported problem must not end
    /// between their attempts.
    /// </summary>
    private const int RememberedMs = 60_000;

    private Dictionary<string, long> _blockedAtMs = [];

    /// <summary>
    /// True for an old prepared transaction of another program. MySQL and MariaDB report neither the age of a branch
    /// nor who waits for it.
    /// </summary>
    public static bool IsOld(PreparedBranch branch) =>
        branch is { IsHere: true, IsForeign: true, Age.TotalMilliseconds: >= HealthLimits.PreparedMs };

    public void Report(
        HealthFindings findings, string database, IEnumerable<PreparedBranch> shown, IEnumerable<OrphanDetails> locks,
        long nowMs)
    {
        _blockedAtMs = locks.Where(one => one.SessionsBlocked > 0)
            .Select(one => KeyValuePair.Create(one.NativeName, nowMs))
            .Concat(_blockedAtMs.Where(one => nowMs - one.Value < RememberedMs)).DistinctBy(one => one.Key)
            .ToDictionary();
        findings.AddBranches(ProblemTable.ForeignBranches, database, [
            .. shown.Where(one => IsOld(one) && _blockedAtMs.ContainsKey(one.NativeName)).Select(one => (
                one.NativeName, (long)one.Age!.Value.TotalMilliseconds,
                $"Sessions wait for it. It is not Ccr's, and belongs to the role {one.Owner}."))]);
    }
}
