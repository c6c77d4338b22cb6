using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace Ccr.Common.Transport;

/// <summary>The requests of one connection that wait for their answers, by reference number.</summary>
/// <param name="lost">Makes a request's exception from the reason why the connection has ended.</param>
internal sealed class PendingRequests<TAnswer>(Func<string, Exception> lost)
{
    private readonly ConcurrentDictionary<long, TaskCompletionSource<TAnswer>> _waiting = new();
    private long _lastReference;
    private string? _closed;

    /// <summary>A number that no request of this connection has had. It is never 0.</summary>
    public long NextReference() => Interlocked.Increment(ref _lastReference);

    /// <summary>Call it before the request is sent. After <see cref="Close"/>, the request fails at once.</summary>
    public TaskCompletionSource<TAnswer> Add(long reference)
    {
        TaskCompletionSource<TAnswer> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting[reference] = answer;
        Interlocked.MemoryBarrier(); // either Close sees the request, or this call sees the reason
        if (Volatile.Read(ref _closed) is { } reason)
        {
            Fail(reference, reason);
        }

        return answer;
    }

    /// <summary>Removes a request, which the caller then completes.</summary>
    public bool TryTake(long reference, [NotNullWhen(true)] out TaskCompletionSource<TAnswer>? answer) =>
        _waiting.TryRemove(reference, out answer);

    /// <summary>Completes a request. Returns false if nobody waits for the answer.</summary>
    public bool TryAnswer(long reference, TAnswer message) =>
        TryTake(reference, out TaskCompletionSource<TAnswer>? answer) && answer.TrySetResult(message);

    /// <summary>Forgets a request whose caller no longer waits.</summary>
    public void Remove(long reference) => _waiting.TryRemove(reference, out _);

    /// <summary>Fails all requests, also those that are added later.</summary>
    public void Close(string reason)
    {
        Interlocked.Exchange(ref _closed, reason);
        foreach (long reference in _waiting.Keys)
        {
            Fail(reference, reason);
        }
    }

    private void Fail(long reference, string reason)
    {
        if (TryTake(reference, out TaskCompletionSource<TAnswer>? answer))
        {
            answer.TrySetException(lost(reason));
        }
    }
}
