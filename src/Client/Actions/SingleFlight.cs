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
    /// <param name="mine">What this caller wants.</param>
    /// <param name="cancellation">Ends the wait, of this caller alone.</param>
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
            flight.Over?.SetResult(); // the others find it, or get it themselves
        }
        else
        {
            flight.Over?.SetException(failure);
            _ = flight.Over?.Task.Exception; // seen, also when nobody waits any more
        }
    }

    /// <summary>A list, because few are under way at a time, and usually one.</summary>
    internal abstract class Flight(string name)
    {
        public Flight? Next;

        public string Name => name;

        /// <summary>Null until a second caller waits.</summary>
        public TaskCompletionSource? Over { get; set; }
    }

    /// <summary>One caller's request for the thing with this name.</summary>
    internal abstract class Flight<T>(string name) : Flight(name)
        where T : class
    {
        /// <summary>Looks for it, under the lock.</summary>
        public abstract T? Find();

        /// <summary>Gets it, so that it is found afterwards.</summary>
        public abstract ValueTask<T> GetAsync(CancellationToken cancellation);
    }
}
