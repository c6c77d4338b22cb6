using System.Collections.Concurrent;
using Ccr.Sidecar.Http;

namespace Ccr.Sidecar;

/// <summary>The attempts whose tokens are valid now, and the outcomes of recent ones.</summary>
internal sealed class OpenAttempts
{
    private readonly ConcurrentDictionary<string, Attempt> _byToken = new(StringComparer.Ordinal);
    private readonly EndedAttempts _ended = new(TimeProvider.System);

    public WaitingWorkers Workers { get; } = new();

    public Attempt? Find(string? token) => token is null ? null : _byToken.GetValueOrDefault(token);

    /// <summary>The outcome of an open or a recent token, or null.</summary>
    public Task<ControlReply>? OutcomeOf(string? token) =>
        token is null ? null : Find(token)?.Outcome ?? _ended.Find(token);

    /// <summary>The error for a recent token that is known to have ended without a commit, or null.</summary>
    public async Task<string?> WhyEndedAsync(string? token) =>
        OutcomeOf(token) is { IsCompleted: true } known ? EndedAttempts.RefusalAfter(await known) : null;

    /// <summary>
    /// Runs the program's work with a new token for the current transaction. It ends, also by an exception, only when
    /// nothing of the program uses the transaction any more.
    /// </summary>
    /// <param name="work">The work. It returns true if what the program has begun is to finish first.</param>
    /// <param name="outcome">Completes when the outcome of this work is known.</param>
    /// <param name="stopped">Cancelled when the transaction is rolled back.</param>
    /// <param name="isLate">Returns true once the transaction's time is up, if that is known here.</param>
    public async Task<(Attempt Attempt, bool MayCommit)> RunAsync(
        Func<Attempt, Task<bool>> work, Task<ControlReply> outcome, CancellationToken stopped,
        Func<bool>? isLate = null)
    {
        using Attempt attempt = new(stopped, isLate) { Outcome = outcome };
        _byToken[attempt.Token] = attempt;
        bool mayCommit = false;
        try
        {
            mayCommit = await work(attempt);
            if (mayCommit)
            {
                await attempt.FinishAsync();
            }

            return (attempt, mayCommit);
        }
        finally
        {
            // The program may still be at its work, and a caller's retry waits for the end of that.
            _ended.Add(attempt.Token, !stopped.IsCancellationRequested ? outcome : Task.FromResult(
                EndedAttempts.Shorten(new(ControlReply.Failed) { Id = attempt.Id, Error = attempt.WhyClosed })));
            _byToken.TryRemove(attempt.Token, out _);
            await attempt.CloseAsync(isGivenUp: !mayCommit);
        }
    }
}
