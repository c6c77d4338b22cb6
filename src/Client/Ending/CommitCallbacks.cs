using System.Diagnostics;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>An enlisted branch whose commit can be observed when recovery finishes it.</summary>
internal interface IObservableBranch
{
    /// <summary>True if the branch was prepared, and this process has not seen it commit.</summary>
    bool MayBePrepared { get; }

    /// <summary>Queries the branch's database. Also returns false if the database does not respond.</summary>
    Task<bool> IsFinishedAsync();
}

/// <summary>The callbacks of AfterCommit in one transaction, or in one branch of a service.</summary>
internal sealed class CommitCallbacks(CcrClient client, AtomicActionId action)
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100), PauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private List<(Func<Task> Call, Activity? Span, Savepoint? In)>? _waiting = [];

    /// <summary>
    /// The enlisted branches when the commit began. The action itself drops each branch when it ends.
    /// </summary>
    public IReadOnlyList<IApplicationBranch> Branches { get; set; } = [];

    /// <summary>True if the commit has returned without the confirmation of its services.</summary>
    public bool MayHaveUnconfirmed { get; set; }

    /// <summary>Set if no log knows the service's branch, so that the end at the root proves nothing.</summary>
    public Func<Task<bool>>? HasServiceEnded { get; set; }

    /// <summary>
    /// The callbacks will not run. It gets null after a rollback, and else why the outcome is in doubt.
    /// </summary>
    public event Action<string?>? Dropped;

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

    /// <summary>
    /// Runs the callbacks after a transaction of this process has committed. The task completes when they have run, or
    /// when they were left to wait in the background.
    /// </summary>
    /// <param name="ended">The transaction.</param>
    /// <param name="outcome">Its outcome.</param>
    /// <param name="areDriversFinished">In assisted mode, checks whether the drivers have committed.</param>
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

        if (!outcome.IsUnconfirmed && (!ended.AtManager.HasServers
            || !(MayHaveUnconfirmed || outcome.WasAskedFor || ended.AtManager.Session.IsLost)))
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

    /// <summary>
    /// Waits until the transaction has ended at its root. Returns null after a timeout or a cancellation.
    /// </summary>
    public async Task<CompletionKind?> CompletionAsync(CancellationToken cancellation)
    {
        long began = client.Time.GetTimestamp();
        Backoff backoff = new(PauseMin, PauseMax / 4, client.Time);
        while (!cancellation.IsCancellationRequested && !ShouldGiveUp(began))
        {
            if (await CompletionQuery.AskAsync(client, [action], CompletionQuery.ConfirmTimeoutMs, cancellation)
                .ConfigureAwait(false) is [{ } completion])
            {
                return completion.Kind;
            }

            await backoff.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>
    /// Runs or skips the callbacks of a committed transaction, by the result of <see cref="CompletionAsync"/>.
    /// </summary>
    public Task RunCompletedAsync(CompletionKind? completion, Func<Task<bool>>? areDriversFinished = null) =>
        completion switch
        {
            null => Skip("A service or the caller has not confirmed its commit. Recovery continues."),
            CompletionKind.Damaged or CompletionKind.RolledBack => Skip("It has heuristic damage."),
            _ => RunCommittedAsync(areDriversFinished),
        };

    private bool ShouldGiveUp(long began) => client.IsDisposed || client.Time.GetElapsedTime(began) > WaitMax;

    /// <summary>
    /// Runs the callbacks. If branches were left to recovery, the callbacks wait for them in the background.
    /// </summary>
    private async Task RunCommittedAsync(Func<Task<bool>>? areDriversFinished)
    {
        List<Func<Task<bool>>> unfinished = [.. Branches.OfType<IObservableBranch>()
            .Where(branch => branch.MayBePrepared).Select(branch => (Func<Task<bool>>)branch.IsFinishedAsync)];
        if (areDriversFinished is not null && !await Detached(areDriversFinished).ConfigureAwait(false))
        {
            unfinished.Add(areDriversFinished);
        }

        if (HasServiceEnded is not null)
        {
            unfinished.Add(HasServiceEnded);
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

        Dropped?.Invoke(why);
        return Task.CompletedTask;
    }

    /// <summary>Drops the callbacks of a branch that has ended without a commit.</summary>
    public void Drop(bool isRolledBack) => Dropped?.Invoke(isRolledBack ? null : "The rollback is not confirmed.");

    /// <summary>Runs work on the thread pool, without the caller's ambient transaction, which has ended.</summary>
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
                if (ShouldGiveUp(began))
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
