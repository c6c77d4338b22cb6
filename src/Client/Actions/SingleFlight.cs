namespace Ccr.Client;

/// <summary>What several parts of a program want at the same time, the first of them gets for all.</summary>
/// <param name="guard">Guards what is looked up, too.</param>
/// <param name="sharesFailure">
/// True: the others fail as the first did. False: each looks again, and may be the next to get it.
/// </param>
internal sealed class SingleFlight(Lock guard, bool sharesFailure)
{
    private Flight? _underWay;

    /// <summary>What is there already; else what is got now.</summary>
    /// <param name="name">What is wanted.</param>
    /// <param name="find">Looks for it, under the lock.</param>
    /// <param name="get">Gets it: it is found afterwards.</param>
    /// <param name="cancellation">Ends the wait, of this caller alone.</param>
    public async ValueTask<T> GetAsync<T>(
        string name, Func<T?> find, Func<ValueTask<T>> get, CancellationToken cancellation)
        where T : class
    {
        while (true)
        {
            Flight? mine = null;
            Task? others = null;
            lock (guard)
            {
                if (find() is { } found)
                {
                    return found;
                }

                Flight? same = _underWay;
                while (same is not null && same.Name != name)
                {
                    same = same.Next;
                }

                if (same is null)
                {
                    _underWay = mine = new Flight(name) { Next = _underWay };
                }
                else
                {
                    others = (same.Over ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
                }
            }

            if (mine is not null)
            {
                return await GetFirstAsync(mine, get).ConfigureAwait(false);
            }

            await others!.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async ValueTask<T> GetFirstAsync<T>(Flight flight, Func<ValueTask<T>> get)
    {
        Exception? failure = null;
        try
        {
            return await get().ConfigureAwait(false);
        }
        catch (Exception e) when (sharesFailure && e is not OperationCanceledException)
        {
            failure = e;
            throw;
        }
        finally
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
                flight.Over?.SetResult(); // the others find it, or get it themselves
            }
            else
            {
                flight.Over?.SetException(failure);
                _ = flight.Over?.Task.Exception; // seen, also when nobody waits any more
            }
        }
    }

    /// <summary>A list, because few are under way at a time, and usually one.</summary>
    private sealed class Flight(string name)
    {
        public Flight? Next;

        public string Name => name;

        /// <summary>Null until a second caller waits.</summary>
        public TaskCompletionSource? Over { get; set; }
    }
}
