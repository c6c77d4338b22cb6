using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>The result of <see cref="CcrRetry.RunAsync"/>.</summary>
/// <param name="Outcome">The outcome of the last attempt.</param>
/// <param name="Refusals">Why the earlier attempts were rolled back.</param>
internal sealed record CcrRetryResult(CcrOutcome Outcome, IReadOnlyList<Refusal> Refusals)
{
    /// <summary>The number of retries.</summary>
    public int Retries => Refusals.Count;
}

/// <summary>The options of <see cref="CcrClient.RunAsync"/>.</summary>
public sealed record CcrRetryOptions
{
    /// <summary>
    /// The maximum number of retries. Unless it is set, at most three follow a service's timeout or refusal of load.
    /// </summary>
    public int RetriesMax { get; init => (field, HasRetriesMax) = (value, true); } = ClientLimits.RetriesMax;

    /// <summary>True if the program has set <see cref="RetriesMax"/>.</summary>
    internal bool HasRetriesMax { get; private init; }

    /// <summary>The mean of the first delay. Each later delay is twice as long, up to <see cref="PauseMax"/>.</summary>
    public TimeSpan PauseMin { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The maximum mean delay, or <see cref="System.Threading.Timeout.InfiniteTimeSpan"/> for no maximum.
    /// </summary>
    public TimeSpan PauseMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The timeout of each attempt, as in <see cref="CcrClient.TransOpenAsync"/>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>When the commit returns.</summary>
    public CloseAnswer Answer { get; init; } = CloseAnswer.Done;

    /// <summary>The clock for timeouts and delays.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Returns a random number from 0 to 1, for the jitter of a delay.</summary>
    public Func<double> Jitter { get; init; } = Random.Shared.NextDouble;
}

/// <summary>
/// Runs work in a transaction, and retries it as a new transaction after a transient failure, such as a deadlock or an
/// unreachable node. An unknown outcome or a partial commit is never retried. It returns a rollback as a result, which
/// must be checked. <see cref="CcrClient.RunAsync"/> throws instead.
/// </summary>
internal static class CcrRetry
{
    private static readonly CcrRetryOptions Defaults = new();

    /// <summary>Returns true if the failure is transient, so that a new transaction may succeed.</summary>
    internal static bool IsPassing(Refusal refusal) => refusal.Code is RefusalCode.Deadlock or RefusalCode.ServerLost
        or RefusalCode.NodeUnreachable or RefusalCode.RetryLater or RefusalCode.AssociationLost
        or RefusalCode.NotBegun or RefusalCode.Timeout or RefusalCode.Stopping;

    /// <summary>
    /// Begins a transaction at the Servers, runs the work, and commits. The result must be checked, because a rollback
    /// does not throw. <see cref="CcrClient.RunAsync"/> throws instead. A <see cref="CcrRefusedException"/> from the
    /// work counts as a rollback of that attempt. Any other exception rolls back and is rethrown.
    /// </summary>
    /// <returns>The outcome of the last attempt. Nothing was committed unless its <c>IsCommitted</c> is true.</returns>
    /// <exception cref="CcrOutcomeUnknownException">An attempt may have committed. It was not retried.</exception>
    /// <exception cref="CcrManagerLostException">The manager stayed unreachable. Nothing was committed.</exception>
    internal static async Task<CcrRetryResult> RunAsync(
        CcrClient client, IReadOnlyList<string> servers, Func<AtomicAction, CancellationToken, Task> work,
        CcrRetryOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        options ??= Defaults;
        _ = TimeLimit.Pause(options.PauseMin, nameof(options.PauseMin));
        _ = TimeLimit.Checked(options.PauseMax, nameof(options.PauseMax));
        List<Refusal> refusals = [];
        CcrOutcome? last = null;
        int overloadRetries = 0;
        await RetryLoop.RunAsync(AttemptAsync, options, cancellation).ConfigureAwait(false);
        return new CcrRetryResult(last!, refusals);

        async ValueTask<bool> AttemptAsync(int retries)
        {
            if (last is not null)
            {
                refusals.Add(last.Refusal!);
            }

            (last, AtomicAction? action) =
                await OnceAsync(client, servers, work, options, retries, cancellation).ConfigureAwait(false);
            if (last.Refusal is not { } why)
            {
                RetryBudget.NoteCommit(action!);
                return false;
            }

            if (action?.State.Effect.Explain(why) is { } final && final != why)
            {
                last = CcrOutcome.RolledBack(why = final, last.Damages);
            }

            string? busy = action is null ? null : why.OverloadedService ?? RetryBudget.OverloadedServiceOf(action);
            NextStep step = AttemptVerdict.Of(new FailedAttempt
            {
                HasEffectOutside = why.Code == RefusalCode.EffectOutside,
                MayHaveLeftWrites = last.Damages.Count > 0,
                IsTransient = IsPassing(why),
                IsServiceOverloaded = busy is not null,
                IsLastRetry = retries >= options.RetriesMax,
                NeedsTransientReason = true,
            }).Step;
            return step == NextStep.RetryWithinBudget
                ? RetryBudget.TryTake(action!, busy!, overloadRetries++, options.HasRetriesMax)
                : step == NextStep.Retry;
        }
    }

    internal static TimeSpan PauseBefore(int retry, CcrRetryOptions options)
    {
        TimeSpan longest = options.PauseMax == Timeout.InfiniteTimeSpan ? TimeLimit.Longest : options.PauseMax;
        double mean = options.PauseMin.TotalMilliseconds * Math.Pow(2, Math.Min(retry - 1, 30));
        return TimeSpan.FromMilliseconds(
            Math.Min(mean, longest.TotalMilliseconds) * (0.5 + options.Jitter()));
    }

    private static async Task<(CcrOutcome Outcome, AtomicAction? Action)> OnceAsync(
        CcrClient client, IReadOnlyList<string> servers, Func<AtomicAction, CancellationToken, Task> work,
        CcrRetryOptions options, int retries, CancellationToken cancellation)
    {
        AtomicAction? action = null;
        try
        {
            action = await client.TransOpenAsync(servers, options.Timeout, cancellation).ConfigureAwait(false);
            await using (action.ConfigureAwait(false))
            {
                action.State.Watch?.IsRetried = retries < options.RetriesMax;
                try
                {
                    await work(action, cancellation).ConfigureAwait(false);
                }
                catch (CcrRefusedException e) when (action.State.FailedRequest is null)
                {
                    action.State.FailedRequest = new(RefusalCode.Asked, e.Refusal.Text); // the work's own reason
                    throw;
                }

                CcrOutcome outcome = await action.TransCloseAsync(options.Answer, cancellation).ConfigureAwait(false);
                if (retries < options.RetriesMax && action.Enlisted.Unanswered is { } running)
                {
                    await running.WaitAsync(UnansweredPrepares.DefaultTimeout, options.Time, cancellation)
                        .ConfigureAwait(false);
                }

                return (outcome, action);
            }
        }
        catch (CcrRefusedException e)
        {
            return RolledBack(e.Refusal);
        }
        catch (CcrManagerLostException e) when (retries < options.RetriesMax)
        {
            return RolledBack(new Refusal(RefusalCode.AssociationLost, e.Message));
        }

        (CcrOutcome, AtomicAction?) RolledBack(Refusal why) =>
            (CcrOutcome.RolledBack(action?.State.EffectOutside ?? why, action?.State.Outcome?.Damages), action);
    }
}
