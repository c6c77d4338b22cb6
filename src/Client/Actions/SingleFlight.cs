namespace Ccr.Client;

/// <summary>
/// Merges concurrent requests for the same named value: the first caller creates it, and the others wait.
/// </summary>
/// <param name="guard">
/// The lock for the list of requests. It also protects the data that a request's Find reads.
/// </param>
/// <param name="sharesFailure">
/// If true, waiting callers get the first caller's exception. If false, each looks the value up again, and may be the
/// next to create it.
/// </param>
internal sealed class SingleFlight(Lock guard, bool sharesFailure)
{
    private Flight? _inFlight;

    /// <summary>Returns the existing value, or creates it, or waits for the caller that is creating it.</summary>
    /// <param name="request">This caller's request.</param>
    /// <param name="cancellation">Cancels only this caller's wait.</param>
    public async ValueTask<T> GetAsync<T>(Flight<T> request, CancellationToken cancellation)
        where T : class
    {
        while (true)
        {
            Task pending;
            lock (guard)
            {
                if (request.Find() is { } found)
                {
                    return found;
                }

                Flight? same = _inFlight;
                while (same is not null && same.Name != request.Name)
                {
                    same = same.Next;
                }

                if (same is null)
                {
                    (request.Next, _inFlight) = (_inFlight, request);
                    break;
                }

                pending = (same.Completion ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await pending.WaitAsync(cancellation).ConfigureAwait(false);
        }

        Exception? failure = null;
        try
        {
            return await request.GetAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (sharesFailure && e is not OperationCanceledException)
        {
            failure = e;
            throw;
        }
        finally
        {
            End(request, failure);
        }
    }

    private void End(Flight flight, Exception? failure)
    {
        lock (guard)
        {
            ref Flight? link = ref _inFlight;
            while (link != flight)
            {
                link = ref link!.Next;
            }

            link = flight.Next;
        }

        if (failure is null)
        {
            flight.Completion?.SetResult(); // the waiters find the value, or create it themselves
        }
        else
        {
            flight.Completion?.SetException(failure);
            _ = flight.Completion?.Task.Exception; // marks the exception as observed, in case no waiter is left
        }
    }

    /// <summary>
    /// A request in flight. Requests form a linked list, because there are few at a time, and usually one.
    /// </summary>
    internal abstract class Flight(string name)
    {
        public Flight? Next;

        public string Name => name;

        /// <summary>Completes when the request has ended. Null until a second caller waits.</summary>
        public TaskCompletionSource? Completion { get; set; }
    }

    /// <summary>One caller's request for the value with this name.</summary>
    internal abstract class Flight<T>(string name) : Flight(name)
        where T : class
    {
        /// <summary>Returns the value if it exists, or null. Called under the lock.</summary>
        public abstract T? Find();

        /// <summary>Creates the value, and stores it where <see cref="Find"/> looks.</summary>
        public abstract ValueTask<T> GetAsync(CancellationToken cancellation);
    }
}
