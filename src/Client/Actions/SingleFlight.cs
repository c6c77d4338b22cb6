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
    private Flight? _underWay;

    /// <summary>Returns the existing value, or creates it, or waits for the caller that is creating it.</summary>
    /// <param name="mine">This caller's request.</param>
    /// <param name="cancellation">Cancels only this caller's wait.</param>
    public async ValueTask<T> GetAsync<T>(Flight<T> mine, CancellationToken cancellation)
        where T : class
    {
        while (true)
        {
            Task others;
            lock (guard)
            {
                if (mine.Find() is { } found)
                {
                    return found;
                }

                Flight? same = _underWay;
                while (same is not null && same.Name != mine.Name)
                {
                    same = same.Next;
                }

                if (same is null)
                {
                    (mine.Next, _underWay) = (_underWay, mine);
                    break;
                }

                others = (same.Over ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await others.WaitAsync(cancellation).ConfigureAwait(false);
        }

        Exception? failure = null;
        try
        {
            return await mine.GetAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (sharesFailure && e is not OperationCanceledException)
        {
            failure = e;
            throw;
        }
        finally
        {
            End(mine, failure);
        }
    }

    private void End(Flight flight, Exception? failure)
    {
        lock (guard)
        {
            ref Flight? link = ref _underWay;
            while (link != flight)
            {
                link = ref link!.Next;
            }

            link = flight.Next;
        }

        if (failure is null)
        {
            flight.Over?.SetResult(); // the waiters find the value, or create it themselves
        }
        else
        {
            flight.Over?.SetException(failure);
            _ = flight.Over?.Task.Exception; // marks the exception as observed, in case no waiter is left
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
        public TaskCompletionSource? Over { get; set; }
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
