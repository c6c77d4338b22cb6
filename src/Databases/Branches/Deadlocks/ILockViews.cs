namespace Ccr.Resources.Xa;

/// <summary>One session waits for a lock that another one holds, or has requested earlier.</summary>
/// <remarks>
/// A session is "BACKEND:TRANSACTION", so that a reused connection counts as another session. A lock may stand between
/// its waiters and its holders, as if it were a session. That saves an entry for each pair of them.
/// </remarks>
internal readonly record struct LockWait(string Waiter, string Holder)
{
    /// <summary>These backends, followed by all that they wait for, directly or not.</summary>
    public static List<string> Reach(List<LockWait> waits, IEnumerable<string> backends)
    {
        ILookup<string, string> blockers =
            waits.ToLookup(wait => wait.Waiter.Split(':')[0], wait => wait.Holder.Split(':')[0]);
        List<string> reached = [.. backends];
        for (int i = 0; i < reached.Count; i++)
        {
            reached.AddRange([.. blockers[reached[i]].Except(reached)]);
        }

        return reached;
    }

    /// <summary>True for a prepared transaction without a backend: "xNUMBER" in PostgreSQL, and 0 in MySQL.</summary>
    public static bool IsPrepared(string backend) => backend is ['x', ..] or "0";
}

/// <summary>What the deadlock detector needs from one database, over a connection of its own.</summary>
internal interface ILockViews : IAsyncDisposable
{
    /// <summary>True if frequent reads return old data.</summary>
    bool IsCached { get; }

    /// <summary>
    /// Reads waits that lead from each waiter to all holders that it waits for. A wait for an earlier request in the
    /// same queue may be left out, because that request only leads to those holders too.
    /// </summary>
    /// <param name="waitingTwice">
    /// Backends whose transactions wait elsewhere at the same time. The waits for their requests are not left out.
    /// </param>
    Task<List<LockWait>> ReadWaitsAsync(int[] waitingTwice);

    /// <summary>Returns what the detectors of other processes have published in this database.</summary>
    Task<IEnumerable<byte[]>> ReadPublishedAsync();

    /// <summary>Replaces what this detector has published. The content disappears with the connection.</summary>
    Task PublishAsync(byte[] content);

    /// <summary>Cancels the running statement of a backend.</summary>
    Task CancelAsync(int backend);

    /// <summary>Ends the session of a backend.</summary>
    Task TerminateAsync(int backend);
}
