using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>What one scan showed of this node's branches. Names that are ended since are taken out.</summary>
internal sealed class BranchScan
{
    private readonly Dictionary<Branch, Names> _own = [];

    /// <summary>The number was drawn before the scan began.</summary>
    public BranchScan(IReadOnlyList<PreparedBranch> all, ManagerIdentity self, string database, long number)
    {
        Number = number;
        HashSet<(Branch, ManagerIdentity)> seen = [];
        List<FoundBranch> found = [];
        foreach (PreparedBranch one in all)
        {
            if (Claim.Of(one, self, database) is not { } claim)
            {
                continue;
            }

            if (claim.Promised.Log == self.Log)
            {
                Add(claim, one);
                NotEndable ??= one.MayBeEnded ? null : one;
            }

            if (seen.Add((claim.Branch, claim.Promised)))
            {
                found.Add(new FoundBranch(claim.Branch.Action, claim.Branch.Id, claim.Promised, FoundState.Ready));
            }
        }

        Found = found;
        Own = _own.Count;
    }

    public long Number { get; }

    /// <summary>What the manager is told.</summary>
    public IReadOnlyList<FoundBranch> Found { get; }

    /// <summary>How many branches it showed that were promised to this manager's log.</summary>
    public int Own { get; }

    /// <summary>One that was promised to this manager's log, and that its role may not end; or null.</summary>
    public PreparedBranch? NotEndable { get; }

    /// <summary>True while a name of the order's branch is listed and not ended since.</summary>
    public bool Lists(PendingOrder order) => _own.TryGetValue(order.Branch, out Names? names) && Serves(order, names);

    /// <summary>Takes the names of the order's branch out, to end them.</summary>
    public Names? Take(PendingOrder order)
    {
        if (!Lists(order))
        {
            return null;
        }

        _own.Remove(order.Branch, out Names? names);
        return names;
    }

    // A driver ends its branches before the order for them comes: what an older scan shows of them is over, as a rule,
    // and there may be names that it does not show.
    private bool Serves(PendingOrder order, Names names) => !names.AreAssisted || Number > order.Number;

    private void Add(Claim claim, PreparedBranch found)
    {
        if (!_own.TryGetValue(claim.Branch, out Names? names))
        {
            _own.Add(claim.Branch, names = new Names([], claim.IsAssisted, found.DecidedAt));
        }

        names.All.Add(found.NativeName);
    }

    /// <summary>The prepared names of one branch.</summary>
    /// <param name="All">As the database shows them.</param>
    /// <param name="AreAssisted">The driver gave them.</param>
    /// <param name="DecidedAt">Where a database may have decided about it (ADR 0012); null: none can.</param>
    internal sealed record Names(List<string> All, bool AreAssisted, DecisionPlace? DecidedAt);
}
