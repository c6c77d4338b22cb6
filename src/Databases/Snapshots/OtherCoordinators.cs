using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Remembers the coordinators that a pause does not stop. One of their transactions can begin and end between two
/// scans. So a scan without their branches proves nothing, once they are known to write to two of the databases.
/// </summary>
internal sealed class OtherCoordinators(TimeProvider time)
{
    /// <summary>How long a sign of another coordinator counts.</summary>
    public const int KeptMs = 600_000;

    public const string Advice = "If that is another application, stop it, or move its log into one of the databases.";

    private readonly Dictionary<(ulong Log, DatabaseDefinition Database), (PreparedBranch Branch, long AtMs)>
        _seen = [];

    public static string Describe(PreparedBranch branch) =>
        OutcomeTable.MayDecide(branch.DecidedAt) ? "a one-phase database decides its transactions"
        : $"the log of {branch.Managed?.Manager.Node.Value ?? "its application"} is in none of the reader's databases";

    /// <summary>
    /// Records a branch of another coordinator. Branches without the log are left out, because they end with the
    /// store's outage.
    /// </summary>
    public void Note(DatabaseDefinition database, PreparedBranch branch)
    {
        if (FrozenLogs.LogOf(branch) is { } log && branch.Managed?.DeciderOrigin is null)
        {
            _seen[(log, database)] = (branch, time.NowMs());
        }
    }

    /// <summary>
    /// Returns why a snapshot is impossible, if another coordinator has recently had branches in two of the databases.
    /// Otherwise returns null.
    /// </summary>
    public string? WhyImpossible(DatabaseDefinition[] databases, FrozenLogs logs)
    {
        _seen.Where(one => time.NowMs() - one.Value.AtMs > KeptMs || !logs.IsUncontrolled(one.Value.Branch)).ToList()
            .ForEach(one => _seen.Remove(one.Key));

        // MySQL shows one branch for all databases of its server.
        return _seen.Where(one => databases.Contains(one.Key.Database)).GroupBy(one => one.Key.Log)
            .Select(same => same.DistinctBy(one => one.Value.Branch.NativeName).ToArray())
            .FirstOrDefault(same => same.Length > 1) is [var first, var second, ..]
                ? $"Another program commits transactions over {first.Key.Database.Name} and "
                    + $"{second.Key.Database.Name}, and cannot be paused: {Describe(first.Value.Branch)}. {Advice}"
                : null;
    }
}
