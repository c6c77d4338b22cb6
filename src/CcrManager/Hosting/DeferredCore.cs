using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>
/// The core of a lane before the manager may speak: it keeps what comes in, in order, and steps the core with all of it
/// at the first input afterwards.
/// </summary>
internal sealed class DeferredCore(ILaneCore core, Task maySpeak) : ILaneCore
{
    private readonly List<Input> _kept = [];

    /// <inheritdoc/>
    public int Live => core.Live;

    /// <inheritdoc/>
    public int Unfinished => core.Unfinished;

    /// <inheritdoc/>
    public void Step(Input input, List<Output> batch)
    {
        if (!maySpeak.IsCompleted)
        {
            _kept.Add(input);
            return;
        }

        foreach (Input kept in _kept)
        {
            core.Step(kept, batch);
        }

        _kept.Clear();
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
