using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Simulation.Store;

/// <summary>A transaction's branches in its databases, and what its caller was told. It checks I1 and I9.</summary>
internal sealed class SimTransaction(StoreWorld world, ManagerIdentity manager, ulong counter, string[] databases)
{
    /// <summary>Active: not prepared yet. In doubt: prepared.</summary>
    private readonly Outcome[] _branches = [.. databases.Select(_ => Outcome.Active)];
    private Outcome? _told;

    internal ManagerIdentity Manager => manager;

    internal AtomicActionId Action { get; } = new(AeTitle.Of(manager.Node), Suffix.OfCounter(manager.Epoch, counter));

    internal bool IsPrepared => _branches.Contains(Outcome.InDoubt);

    internal bool HasEnded => !IsPrepared && !_branches.Contains(Outcome.Active);

    internal string[] Databases => databases;

    internal LogCommit Decision =>
        new(Action, null, null, [], [.. databases.Select((name, branch) => new ServerBranch(name, IdOf(branch)))]);

    /// <summary>The names of its prepared branches there.</summary>
    internal IEnumerable<XaName> NamesOn(SimSqlServer server) => Enumerable.Range(0, databases.Length)
        .Where(branch => _branches[branch] == Outcome.InDoubt && world.ServerOf(databases[branch]) == server)
        .Select(branch => new XaName(Action, IdOf(branch), manager));

    internal void Prepare(int branch) => _branches[branch] = Outcome.InDoubt;

    internal void End(int branch, Outcome outcome)
    {
        _branches[branch] = _branches[branch] == Outcome.InDoubt ? outcome : _branches[branch];
        Check();
    }

    internal void Commit(XaName name) =>
        End(Enumerable.Range(0, databases.Length).Single(branch => IdOf(branch) == name.Branch), Outcome.Committed);

    internal void Tell(Outcome outcome)
    {
        _told = outcome;
        Check();
    }

    private BranchId IdOf(int branch) => new(Action.Owner, Suffix.OfInteger(branch));

    private void Check()
    {
        (bool isCommitted, bool isRolledBack) =
            (_branches.Contains(Outcome.Committed), _branches.Contains(Outcome.RolledBack));
        if (isCommitted && isRolledBack)
        {
            world.Fail($"I1: {Action} has one branch committed and one rolled back.");
        }
        else if ((_told == Outcome.Committed && isRolledBack) || (_told == Outcome.RolledBack && isCommitted))
        {
            world.Fail($"I9: The caller of {Action} was told {_told}, and a branch has ended the other way.");
        }
    }
}
