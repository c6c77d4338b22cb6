using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Lanes;

/// <summary>The sans-IO core of one lane, as its host sees it.</summary>
internal interface ILaneCore
{
    /// <summary>Takes one input; adds what is to be done to <paramref name="batch"/>.</summary>
    void Step(Input input, List<Output> batch);

    /// <summary>The lane's actions for an operator: one alone with its branches, or all, or those held.</summary>
    IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held);

    /// <summary>The same, the oldest alone; <paramref name="total"/> counts all.</summary>
    IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held, int limit, out int total);

    /// <summary>Those that have waited so long for others, the longest first, at most so many.</summary>
    IReadOnlyList<ActionStatus> Stuck(long waitedMs, int limit, out int total);

    /// <summary>How many branches wait for their next try of recovery, of one action or of all.</summary>
    int WaitingToRetry(AtomicActionId? one);

    /// <summary>Whether a transaction has ended at its root, or which node is nearer to that.</summary>
    ActionProgress ProgressOf(AtomicActionId action) => default;

    /// <summary>The nodes of a transaction's tree that this manager has.</summary>
    TreeNode[] TreeOf(AtomicActionId action) => [];

    /// <summary>Sets what is called, during a step, when a transaction ends or becomes visible at this node.</summary>
    void OnEnded(Action<AtomicActionId> ended)
    {
    }

    /// <summary>Sets what is called, during a step, with the reason of each rollback that ends here.</summary>
    void OnRolledBack(Action<AtomicActionId, Refusal> rolledBack)
    {
    }

    /// <summary>How many actions and branches are live.</summary>
    int Live { get; }

    /// <summary>How many actions and branches are live and not in doubt: a clean stop waits for them.</summary>
    int Unfinished { get; }

    /// <summary>What the core has counted since its start, by name.</summary>
    IEnumerable<(string Name, long Value)> Counters();
}
