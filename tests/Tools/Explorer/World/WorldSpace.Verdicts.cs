using Ccr.Explorer.Nodes;
using Ccr.Explorer.Search;

namespace Ccr.Explorer.World;

/// <content>What must hold of a whole state, and of the end.</content>
internal sealed partial class WorldSpace
{
    // Nothing is left that could still be forced, retried or told; what stands must be what may stay (V1, V2, I10).
    private string? WrongAtEnd(ReadOnlySpan<int> state)
    {
        int watch = state[WatchAt];
        string? broken = null;
        for (int n = 0; n < _nodes.Length; n++)
        {
            foreach (int record in _nodes[n][state[n]].Written)
            {
                watch = _watch.See(watch, new Observed(n, new Sight(SightKind.Durable, record)), ref broken);
            }
        }

        return broken ?? _watch.Quiet(watch);
    }

    /// <inheritdoc/>
    public override string? Wrong(ReadOnlySpan<int> state) =>
        (IsClean(state) ? WrongAtEnd(state) : null) ?? WrongTogether(state);

    // What the nodes have done must fit together.
    private string? WrongTogether(ReadOnlySpan<int> state)
    {
        Seen all = Seen.None;
        bool promised = false;
        for (int n = 0; n < _nodes.Length; n++)
        {
            NodeFacts node = _nodes[n].FactsOf(state[n]);
            all |= node.Seen;
            promised |= n > 0 && node.IsPromised;
        }

        if (all.HasFlag(Seen.Heuristic))
        {
            return null;
        }

        return all switch
        {
            _ when all.HasFlag(Seen.Committed | Seen.RolledBack) => "I1: one branch committed, another rolled back",
            _ when all.HasFlag(Seen.Decided | Seen.RolledBack) => "I2: decided commit, and a branch is rolled back",
            _ when all.HasFlag(Seen.ToldCommitted | Seen.RolledBack) =>
                "I9: the Client was told committed, and a branch is rolled back",
            _ when all.HasFlag(Seen.ToldRolledBack | Seen.Committed) =>
                "I9: the Client was told rolled back, and a branch committed",
            _ when all.HasFlag(Seen.ToldRolledBack | Seen.Decided) =>
                "I9: the Client was told rolled back, and commit is decided",
            _ when _options.DamageIsByHand && all.HasFlag(Seen.ToldDamage) =>
                "I10: damage was told, and nobody decided by hand",
            _ when promised && all.HasFlag(Seen.ToldCommitted) =>
                "SEM-2: the Client was told committed, and a Server has not committed yet",
            _ when promised && all.HasFlag(Seen.Forgot) => "I7: forgotten while a Server still holds its promise",
            _ => null,
        };
    }

    // The states that a node goes through by itself are none of the search; none of them may be wrong all the same.
    private void CheckThrough(ISuccessors into, int node, NodeMove move, Step step)
    {
        foreach (int state in move.Through)
        {
            _next[node] = state;
            if (WrongTogether(_next) is { } wrong)
            {
                into.Broken(wrong, step);
            }
        }

        _next[node] = move.Next;
    }

    /// <inheritdoc/>
    public override bool IsClean(ReadOnlySpan<int> state)
    {
        if (!FactsOf(state[Net]).IsStill)
        {
            return false;
        }

        for (int n = 0; n < _nodes.Length; n++)
        {
            if (!_nodes[n].FactsOf(state[n]).IsClean)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>How everything ended, in words: equal for equal ends, whatever the way; null before the end.</summary>
    public string? EndOf(ReadOnlySpan<int> state)
    {
        if (!IsClean(state))
        {
            return null;
        }

        string all = "";
        for (int n = 0; n < _nodes.Length; n++)
        {
            all += _nodes[n].EndOf(state[n]) + "; ";
        }

        return all;
    }
}
