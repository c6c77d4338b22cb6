using System.Collections.Concurrent;

namespace Ccr.Sidecar;

/// <summary>The attempts whose tokens are valid now.</summary>
internal sealed class OpenAttempts
{
    private readonly ConcurrentDictionary<string, Attempt> _byToken = new(StringComparer.Ordinal);

    public Attempt? Find(string? token) => token is null ? null : _byToken.GetValueOrDefault(token);

    /// <summary>
    /// Runs the program's work with a new token for the current transaction. It ends, also by an exception, only when
    /// nothing of the program uses the transaction any more.
    /// </summary>
    public async Task<(Attempt Attempt, T Result)> RunAsync<T>(Func<Attempt, Task<T>> work, CancellationToken stopped)
    {
        using Attempt attempt = new(stopped);
        _byToken[attempt.Token] = attempt;
        try
        {
            return (attempt, await work(attempt));
        }
        finally
        {
            _byToken.TryRemove(attempt.Token, out _);
            await attempt.CloseAsync();
        }
    }
}
