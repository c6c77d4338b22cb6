using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>The branches of one action below one coordinator: at Servers of this node, and to other nodes.</summary>
internal sealed class Branches
{
    private readonly List<LocalBranch> _locals = [];
    private readonly List<RemoteBranch> _remotes = [];

    internal IReadOnlyList<LocalBranch> Locals => _locals;

    internal IReadOnlyList<RemoteBranch> Remotes => _remotes;

    internal int Count => _locals.Count + _remotes.Count;

    /// <summary>None has anything more to say.</summary>
    internal bool AreSettled => _locals.TrueForAll(b => b.Settled) && _remotes.TrueForAll(b => b.Settled);

    /// <summary>All have ended, apart from nodes that have committed and only owe their confirmation.</summary>
    internal bool AreVisible =>
        _locals.TrueForAll(b => b.Settled) && _remotes.TrueForAll(b => b.Settled || b.IsVisible);

    internal bool HaveVoted => !_locals.Exists(b => b.VotePending) && !_remotes.Exists(b => b.VotePending);

    /// <summary>None has promised anything: there is nothing to commit.</summary>
    internal bool NothingChanged =>
        !_locals.Exists(b => b.State == LocalState.Ready) && !_remotes.Exists(b => b.IsReady);

    internal bool HaveEnlisted => _locals.Exists(b => b.IsEnlisted);

    /// <summary>Why a branch that its owner has ended keeps the action from committing, or null.</summary>
    internal Refusal? GivenUp => _locals.Find(b => b.GivenUp) is { } branch
        ? new Refusal(RefusalCode.Resource, $"The branch at {branch.Server} was not prepared.")
        : null;

    /// <summary>The one Server that has work to end, where there is nobody else: it may decide alone (SEM-5).</summary>
    internal LocalBranch? Alone =>
        _remotes.Count == 0 && !HaveEnlisted && Working() is [{ } alone] ? alone : null;

    internal void Add(LocalBranch branch) => _locals.Add(branch);

    internal void Add(RemoteBranch branch) => _remotes.Add(branch);

    internal void Remove(RemoteBranch branch) => _remotes.Remove(branch);

    /// <summary>This session has enlisted branches, and works for them.</summary>
    internal bool AreOwnedBy(SessionId? session) => _locals.Find(session, static (b, by) => b.OwnedBy(by)) is not null;

    internal LocalBranch? FindLocal(BranchId id) => _locals.Find(id, static (b, wanted) => b.Id.Equals(wanted));

    internal LocalBranch? FindUnended(string server) =>
        _locals.Find(server, static (b, name) => b.Server == name && b.State != LocalState.Ended);

    internal RemoteBranch? FindRemote(BranchId id) => _remotes.Find(id, static (b, wanted) => b.Id.Equals(wanted));

    internal RemoteBranch? FindExtensible(NodeName node) =>
        _remotes.Find(node, static (b, at) => b.Node == at && b.CanExtend);

    /// <summary>Servers that promised, for the log.</summary>
    internal ValueList<ServerBranch> ReadyServers() =>
        [.. _locals.ToArray(b => b.State == LocalState.Ready, b => b.Record)];

    /// <summary>Nodes that promised, for the log.</summary>
    internal ValueList<Subordinate> ReadyNodes() =>
        [.. _remotes.ToArray(b => b.IsReady, b => new Subordinate(b.Node, b.Id, b.Address))];

    internal void Prepare()
    {
        foreach (LocalBranch branch in Working())
        {
            branch.Prepare();
        }

        PrepareRemotes();
    }

    /// <summary>A node that was asked before is not asked again.</summary>
    internal void PrepareRemotes()
    {
        foreach (RemoteBranch branch in _remotes.ToArray())
        {
            branch.Prepare();
        }
    }

    /// <summary>Tells all that promised, and all that wait for the outcome, to commit.</summary>
    /// <param name="after">The log's position of the decision: no order leaves before it is durable.</param>
    internal void Commit(long after)
    {
        foreach (LocalBranch branch in _locals.ToArray(b => b.State == LocalState.Ready))
        {
            branch.Commit(after);
        }

        foreach (RemoteBranch branch in _remotes.ToArray(b => b.IsReady || b.State == SuperiorState.SN))
        {
            branch.Commit(after);
        }
    }

    internal void RollBack(long after)
    {
        foreach (LocalBranch branch in _locals.ToArray())
        {
            branch.Rollback(after);
        }

        foreach (RemoteBranch branch in _remotes.ToArray())
        {
            branch.Rollback(after);
        }
    }

    /// <summary>All votes are there: what was enlisted and not prepared is over.</summary>
    internal void OverUnlessPrepared()
    {
        foreach (LocalBranch branch in _locals)
        {
            branch.OverUnlessPrepared();
        }
    }

    /// <summary>A session has ended: what it had enlisted is its database's Server's now.</summary>
    internal void OwnerLost(SessionId? owner)
    {
        foreach (LocalBranch branch in _locals.Where(b => b.OwnedBy(owner)).ToArray())
        {
            branch.SessionLost();
        }
    }

    /// <summary>Owners that stand still after the decision: their databases' Servers end what they hold.</summary>
    internal void TakeOverEnlisted()
    {
        foreach (LocalBranch branch in _locals.ToArray())
        {
            branch.OwnerIsLate();
        }
    }

    /// <summary>Those that have not answered the rollback are not waited for any more.</summary>
    internal void PresumeRolledBack()
    {
        foreach (LocalBranch branch in _locals)
        {
            branch.PresumeRolledBack();
        }

        foreach (RemoteBranch branch in _remotes.ToArray())
        {
            branch.PresumeRolledBack();
        }
    }

    /// <summary>Who keeps the others waiting for the votes.</summary>
    internal string Slowest() => _locals.Find(b => b.VotePending) is { } local
        ? $"Server {local.Server}"
        : $"Node {_remotes.Find(b => b.VotePending)?.Node}";

    private LocalBranch[] Working() => _locals.ToArray(b => b.State == LocalState.Active && !b.IsEnlisted);
}
