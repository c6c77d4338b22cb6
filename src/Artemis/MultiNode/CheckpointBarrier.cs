using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Keeps one node in step with the others during the checkpoint of one transaction. <see cref="GroupHome"/> and
/// <see cref="PartParticipant"/> wait at it in each step. An attempt that fails on one node fails on all, and all make
/// the next one.
/// </summary>
/// <param name="action">The transaction.</param>
/// <param name="node">This node.</param>
/// <param name="others">Those that it waits for: the parts, or the home, which speaks for all.</param>
/// <param name="tell">Says something to them.</param>
/// <param name="time">The clock.</param>
internal sealed class CheckpointBarrier(
    AtomicActionId action, string node, IReadOnlyList<string> others, Action<PartsMessage> tell, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, CutReached> _reached = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _attempt = 1;
    private CutGivenUp? _givenUp; // the last attempt that is
    private string? _refusal;

    internal AtomicActionId Action => action;

    internal IReadOnlyList<string> Others => others;

    /// <summary>In a part: whether the backup has a branch for it.</summary>
    internal bool IsBacked { get; init; }

    /// <summary>Ends, with the reason, when it is known that nothing comes of the transaction.</summary>
    internal Task<string> Refused => _refused.Task;

    /// <summary>True once the checkpoint is taken here, or refused.</summary>
    internal bool IsOver { get; private set; }

    /// <summary>Runs all attempts. If they fail, the other nodes are told why.</summary>
    internal async Task<StoredCheckpoint> HoldAsync(BranchContext branch, Func<Task<StoredCheckpoint>> take)
    {
        try
        {
            Task<StoredCheckpoint> taking = take();
            if (await Task.WhenAny(taking, branch.RollbackOrdered).ConfigureAwait(false) != taking)
            {
                Refuse($"{action} was rolled back before all parts had their checkpoints.");
            }

            return await taking.ConfigureAwait(false);
        }
        catch (CheckpointFailedException failed)
        {
            throw new CheckpointFailedException(Refuse(Located(failed)), failed);
        }
        catch (Exception failed)
        {
            Refuse(Located(failed));
            throw;
        }
        finally
        {
            IsOver = true;
        }
    }

    internal void Tell(CutStep step) => tell(new CutReached(action, _attempt, step));

    /// <summary>Completes when the others have reached a step of this attempt.</summary>
    /// <exception cref="RetryCheckpointException">One has given it up.</exception>
    /// <exception cref="CheckpointFailedException">One has refused, or is too late.</exception>
    internal async Task AwaitAsync(CutStep step, CancellationToken cancellation)
    {
        TimeSpan timeout = step is CutStep.Standing or CutStep.Saved ? PartLimits.PauseTimeout : PartLimits.StepTimeout;
        long began = time.GetTimestamp();
        while (Missing(step) is (string late, Task changed))
        {
            TimeSpan left = timeout - time.GetElapsedTime(began);
            if (left <= TimeSpan.Zero)
            {
                throw new CheckpointFailedException(
                    Refuse($"{late} did not respond to {node} within {timeout.TotalSeconds:F0} s."));
            }

            await changed.WaitAsync(left, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>This attempt has failed here, by itself or since it has elsewhere.</summary>
    internal void GiveUp(string why)
    {
        Announce(new CutGivenUp(action, _attempt, Again: true, Located(why)));
        _attempt++;
    }

    /// <summary>No attempt will succeed. The answer is the first reason that was known here.</summary>
    internal string Refuse(string why)
    {
        Announce(new CutGivenUp(action, _attempt, Again: false, why));
        return _refusal!;
    }

    internal void Heard(string from, CutReached reached)
    {
        lock (_lock)
        {
            _reached[from] = reached;
            Wake();
        }
    }

    /// <summary>Forwards news to the other nodes, so the home passes on what one part has reported.</summary>
    internal void Announce(CutGivenUp givenUp)
    {
        lock (_lock)
        {
            if (_refusal is not null || (givenUp.Again && givenUp.Attempt <= _givenUp?.Attempt))
            {
                return;
            }

            (_givenUp, _refusal) = givenUp.Again ? (givenUp, null) : (_givenUp, givenUp.Reason);
            tell(givenUp);
            if (_refusal is not null)
            {
                _refused.SetResult(_refusal);
            }

            Wake();
        }
    }

    /// <summary>A node that has not reached the step, or null.</summary>
    private (string Node, Task Changed)? Missing(CutStep step)
    {
        lock (_lock)
        {
            if (_refusal is not null)
            {
                throw new CheckpointFailedException(_refusal);
            }

            if (_givenUp?.Attempt >= _attempt)
            {
                throw new RetryCheckpointException(Failure.Passing, _givenUp.Reason) { IsRelayed = true };
            }

            string? late = others.FirstOrDefault(
                one => _reached.GetValueOrDefault(one) is not { } at || at.Attempt != _attempt || at.Step < step);
            return late is null ? null : (late, _changed.Task);
        }
    }

    /// <summary>A reason names its node once.</summary>
    private string Located(Exception failed) =>
        failed.GetBaseException() is RetryCheckpointException { IsRelayed: true } ? failed.Message
            : Located(failed.Message);

    private string Located(string why) => others.Count == 0 ? why : $"On {node}: {why}";

    private void Wake()
    {
        _changed.SetResult();
        _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
