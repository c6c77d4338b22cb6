using System.Collections.Concurrent;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>A prepared branch that belongs to another role than Ccr's login.</summary>
internal sealed record RoleBranch(XaDatabase Database, string Name, string Role);

/// <summary>
/// Commits the branches that were prepared under SET LOCAL ROLE. The driver's COMMIT PREPARED is denied, because the
/// role ends with the PREPARE, and the driver does not report that. Recovery would commit them, but after the scope.
/// </summary>
internal sealed class RoleBranches
{
    /// <summary>
    /// Ccr stops trying for a role after this many tries in a row that committed nothing. The role may be the
    /// application's own login, whose drivers commit by themselves.
    /// </summary>
    private const int NeedlessTriesMax = 3;

    private static readonly PreparedSession AsOwner = new(IsPinned: false, HasOtherRole: true, MayMissStandbys: false);

    private readonly ConcurrentDictionary<(XaDatabase, string), int> _needlessTries = new();

    /// <summary>
    /// Called after the decision to commit, and after the drivers' second phase. A branch that fails here is left to
    /// recovery.
    /// </summary>
    public void Commit(IEnumerable<RoleBranch> branches)
    {
        foreach (RoleBranch branch in branches)
        {
            (XaDatabase, string) role = (branch.Database, branch.Role);
            if (_needlessTries.GetValueOrDefault(role) is < NeedlessTriesMax and int tries)
            {
                _needlessTries[role] = Blocking.Run(TryCommitAsync(branch)) == BranchEnd.Done ? 0 : tries + 1;
            }
        }
    }

    private static async ValueTask<BranchEnd> TryCommitAsync(RoleBranch branch)
    {
        try
        {
            return (await branch.Database.Source.OpenConnectionAsync().UseAsync(connection => branch.Database.Dialect
                .EndPreparedAsync(connection, branch.Name, commits: true, AsOwner, CancellationToken.None).AsTask())
                .ConfigureAwait(false)).End;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return BranchEnd.Unknown; // a callback of System.Transactions must not throw
        }
    }
}
