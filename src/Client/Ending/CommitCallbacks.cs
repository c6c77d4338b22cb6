using System.Diagnostics;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>An enlisted branch whose commit can be observed when recovery finishes it.</summary>
internal interface IObservableBranch
{
    /// <summary>True if it was prepared, and this process has not seen it commit.</summary>
    bool MayBePrepared { get; }

    /// <summary>Asks its database. False also if that does not answer.</summary>
    Task<bool> IsFinishedAsync();
}

/// <summary>The callbacks of AfterCommit in one transaction, or in one branch of a service.</summary>
internal sealed class CommitCallbacks(CcrClient client, AtomicActionId action)
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100), PauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private List<(Func<Task> Call, Activity? Span, Savepoint? In)>? _waiting = [];

    /// <summary>The enlisted branches when the commit began. The commit forgets them as they end.</summary>
    public IReadOnlyList<IApplicationBranch> Branches { get; set; } = [];

    /// <summary>The commit has returned without the confirmation of its services.</summary>
    public bool MayHaveUnconfirmed { get; set; }

    public static Func<Task> Of(Action callback)
    {
        ArgumentNullException.ThrowIfNull(callback);
        return () =>
        {
            callback();
            return Task.CompletedTask;
        };
    }

    public void Add(Func<Task> callback)
    {
        lock (_lock)
        {
            (_waiting ?? throw new InvalidOperationException($"{action} has ended: call AfterCommit before that."))
                .Add((callback, Activity.Current, Savepoint.Of(action)));
        }
    }

    /// <summary>A transaction of this process has ended. Completes when the callbacks have run, or must wait.</summary>
    /// <param name="ended">The transaction.</param>
    /// <param name="outcome">Its outcome.</param>
    /// <param name="areDriversFinished">In assisted mode, asks whether the drivers have committed.</param>
    public Task RunAsync(AtomicAction ended, CcrOutcome outcome, Func<Task<bool>>? areDriversFinished = null)
    {
        if (!outcome.IsCommitted)
        {
            return Task.CompletedTask;
        }

        if (outcome.Damages.Count > 0)
        {
            return Skip("It has heuristic damage.");
        }

        if (!ended.AtManager.IsExtended
            || !(MayHaveUnconfirmed || outcome.WasAskedFor || ended.AtManager.Session.IsLost))
        {
            return RunCommittedAsync(areDriversFinished);
        }

        _ = Detached(async () =>
        {
            CompletionKind? completion = await CompletionAsync(CancellationToken.None).ConfigureAwait(false);
            await RunCompletedAsync(completion, areDriversFinished).ConfigureAwait(false);
            return true;
        });
        return Task.CompletedTask;
    }

    /// <summary>Waits until the transaction has ended at its root. Null if that takes too long.</summary>
    public async Task<CompletionKind?> CompletionAsync(CancellationToken cancellation)
    {
        long began = client.Time.GetTimestamp();
        Backoff backoff = new(PauseMin, PauseMax / 4, client.Time);
        while (!cancellation.IsCancellationRequested && !IsTooLate(began))
        {
            if (await CompletionQuery.AskAsync(client, [action], CompletionQuery.PatienceMs, cancellation)
                .ConfigureAwait(false) is [{ } completion])
            {
                return completion.Kind;
            }

            await backoff.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>The decision is commit, and <see cref="CompletionAsync"/> has returned.</summary>
    public Task RunCompletedAsync(CompletionKind? completion, Func<Task<bool>>? areDriversFinished = null) =>
        completion switch
        {
            null => Skip("A service or the caller has not confirmed its commit. Recovery continues."),
            CompletionKind.Damaged or CompletionKind.RolledBack => Skip("It has heuristic damage."),
            _ => RunCommittedAsync(areDriversFinished),
        };

    private bool IsTooLate(long began) => client.IsDisposed || client.Time.GetElapsedTime(began) > WaitMax;

    /// <summary>Branches that were left to recovery are awaited in the background.</summary>
    private async Task RunCommittedAsync(Func<Task<bool>>? areDriversFinished)
    {
        List<Func<Task<bool>>> unfinished = [.. Branches.OfType<IObservableBranch>()
            .Where(branch => branch.MayBePrepared).Select(branch => (Func<Task<bool>>)branch.IsFinishedAsync)];
        if (areDriversFinished is not null && !await Detached(areDriversFinished).ConfigureAwait(false))
        {
            unfinished.Add(areDriversFinished);
        }

        Task running = Detached(() => RunWhenFinishedAsync(unfinished));
        if (unfinished.Count == 0)
        {
            await running.ConfigureAwait(false);
        }
    }

    /// <summary>Drops the callbacks of a transaction that may have committed, and logs why.</summary>
    public Task Skip(string why)
    {
        if (Take() is { Count: > 0 })
        {
            client.Lines.CallbacksSkipped(action, why);
        }

        return Task.CompletedTask;
    }

    /// <summary>Runs on the pool, and without the caller's ambient transaction, which has ended.</summary>
    private static Task<bool> Detached(Func<Task<bool>> work)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(work);
        }
    }

    private async Task<bool> RunWhenFinishedAsync(List<Func<Task<bool>>> unfinished)
    {
        long began = client.Time.GetTimestamp();
        Backoff backoff = new(PauseMin, PauseMax, client.Time);
        foreach (Func<Task<bool>> isFinished in unfinished)
        {
            while (!await isFinished().ConfigureAwait(false))
            {
                if (IsTooLate(began))
                {
                    await Skip("A database has not finished its commit. Recovery continues.").ConfigureAwait(false);
                    return false;
                }

                await backoff.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }

        foreach ((Func<Task> call, Activity? span, _) in Take() ?? [])
        {
            await CallAsync(call, span).ConfigureAwait(false);
        }

        return true;
    }

    private async Task CallAsync(Func<Task> callback, Activity? span)
    {
        try
        {
            while (span is { IsStopped: true })
            {
                span = span.Parent;
            }

            Activity.Current = span;
            await callback().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            client.Lines.CallbackFailed(action, e);
        }
    }

    private List<(Func<Task> Call, Activity? Span, Savepoint? In)>? Take()
    {
        lock (_lock)
        {
            _waiting?.RemoveAll(static one => one.In is { IsUndone: true });
            return Interlocked.Exchange(ref _waiting, null);
        }
    }
}
