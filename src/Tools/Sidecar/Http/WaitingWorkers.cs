using System.Collections.Concurrent;
using System.Diagnostics;

namespace Ccr.Sidecar.Http;

/// <summary>
/// Finds a request that gets no worker, because the program's workers wait for the outcome of its own transaction.
/// </summary>
/// <remarks>
/// PHP runs a request's hooks in that request's worker. Such a response has the header ccr-worker, and such a program
/// sends watch first in each request. So a request without a watch is still in the web server's queue.
/// </remarks>
internal sealed class WaitingWorkers
{
    private const string Header = "ccr-worker";

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5), Interval = TimeSpan.FromSeconds(1);

    /// <summary>The transaction of each token whose worker waits.</summary>
    private readonly ConcurrentDictionary<string, string> _waiting = new(StringComparer.Ordinal);

    /// <summary>The time at which each request without a watch was sent, by its token.</summary>
    private readonly ConcurrentDictionary<string, long> _queued = new(StringComparer.Ordinal);
    private long _lastWatch;

    /// <summary>A worker has taken the request with this token.</summary>
    public void NoteWatch(string token)
    {
        _queued.TryRemove(token, out _);
        Volatile.Write(ref _lastWatch, Stopwatch.GetTimestamp());
    }

    /// <exception cref="InvalidOperationException">No worker can take the request.</exception>
    public async Task<HttpResponseMessage> SendAsync(
        string transaction, Attempt attempt, Func<CancellationToken, Task<HttpResponseMessage>> send,
        CancellationToken cancellation)
    {
        string token = attempt.Token;
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _queued[token] = Stopwatch.GetTimestamp();
        int workers = 0;
        try
        {
            Task<HttpResponseMessage> sending = send(stop.Token);
            while (!sending.IsCompleted && (workers = WorkersInTheWay(transaction, token)) == 0)
            {
                await ((Task)sending).WaitAsync(Interval, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (workers > 0)
            {
                await stop.CancelAsync();
            }

            HttpResponseMessage response = await sending;
            if (response.Headers.Contains(Header))
            {
                _waiting[token] = transaction;
                _ = attempt.Outcome!.ContinueWith(ended => _waiting.TryRemove(token, out _), TaskScheduler.Default);
            }

            return response;
        }
        catch (OperationCanceledException) when (workers > 0)
        {
            throw new InvalidOperationException(
                $"The program has had no free worker for {WaitMax.TotalSeconds} s. {_waiting.Count} of its workers "
                + $"wait for an outcome to run their hooks, {workers} of them for this transaction. Raise the number "
                + "of workers (pm.max_children in PHP-FPM), make fewer calls in a transaction, or use the database "
                + "queue instead of hooks.");
        }
        finally
        {
            _queued.TryRemove(token, out _);
        }
    }

    /// <summary>The workers that wait for this transaction, if no worker has taken any request for too long.</summary>
    private int WorkersInTheWay(string transaction, string token) =>
        _queued.TryGetValue(token, out long sent)
        && Stopwatch.GetElapsedTime(Math.Max(sent, Volatile.Read(ref _lastWatch))) >= WaitMax
            ? _waiting.Count(worker => worker.Value == transaction)
            : 0;
}
