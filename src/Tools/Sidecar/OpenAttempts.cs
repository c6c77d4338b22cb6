using System.Collections.Concurrent;

namespace Ccr.Sidecar;

/// <summary>The attempts whose tokens are valid now.</summary>
internal sealed class OpenAttempts
{
    private readonly ConcurrentDictionary<string, Attempt> _byToken = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _whyEnded = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> _ended = [];

    public Attempt? Find(string? token) => token is null ? null : _byToken.GetValueOrDefault(token);

    /// <summary>The error for a recent token whose transaction was rolled back during its work, or null.</summary>
    public string? WhyEnded(string? token) => token is null ? null : _whyEnded.GetValueOrDefault(token);

    /// <summary>
    /// Runs the program's work with a new token for the current transaction. It ends, also by an exception, only when
    /// nothing of the program uses the transaction any more.
    /// </summary>
    /// <param name="work">The work.</param>
    /// <param name="stopped">Cancelled when the transaction is rolled back.</param>
    /// <param name="isLate">Returns true once the transaction's time is up, if that is known here.</param>
    public async Task<(Attempt Attempt, T Result)> RunAsync<T>(
        Func<Attempt, Task<T>> work, CancellationToken stopped, Func<bool>? isLate = null)
    {
        using Attempt attempt = new(stopped, isLate);
        _byToken[attempt.Token] = attempt;
        try
        {
            return (attempt, await work(attempt));
        }
        finally
        {
            if (stopped.IsCancellationRequested)
            {
                _whyEnded[attempt.Token] = attempt.WhyClosed;
                _ended.Enqueue(attempt.Token);
                _ = _ended.Count > SidecarLimits.Connections && _ended.TryDequeue(out string? oldest)
                    && _whyEnded.TryRemove(oldest, out _);
            }

            _byToken.TryRemove(attempt.Token, out _);
            await attempt.CloseAsync();
        }
    }
}
