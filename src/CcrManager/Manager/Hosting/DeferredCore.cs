using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>
/// Holds back a lane's inputs until the manager may send messages. At the first input after that, it steps the core
/// with all of them, in order.
/// </summary>
internal sealed class DeferredCore(ILaneCore core, Task maySend) : ILaneCore
{
    private readonly List<Input> _deferred = [];

    /// <inheritdoc/>
    public int Live => core.Live;

    /// <inheritdoc/>
    public int Unfinished => core.Unfinished;

    /// <inheritdoc/>
    public void Step(Input input, List<Output> batch)
    {
        if (!maySend.IsCompleted)
        {
            _deferred.Add(input);
            return;
        }

        foreach (Input kept in _deferred)
        {
            core.Step(kept, batch);
        }

        _deferred.Clear();
        core.Step(input, batch);
    }

    /// <inheritdoc/>
    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held) => core.Describe(one, held);

    /// <inheritdoc/>
    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held, int limit, out int total) =>
        core.Describe(one, held, limit, out total);

    /// <inheritdoc/>
    public IReadOnlyList<ActionStatus> Stuck(long waitedMs, int limit, out int total) =>
        core.Stuck(waitedMs, limit, out total);

    /// <inheritdoc/>
    public int WaitingToRetry(AtomicActionId? one) => core.WaitingToRetry(one);

    /// <inheritdoc/>
    public ActionProgress ProgressOf(AtomicActionId action) => core.ProgressOf(action);

    /// <inheritdoc/>
    public TreeNode[] TreeOf(AtomicActionId action) => core.TreeOf(action);

    /// <inheritdoc/>
    public IEnumerable<(string Name, long Value)> Counters() => core.Counters();
}
