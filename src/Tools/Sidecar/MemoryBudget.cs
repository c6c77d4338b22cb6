namespace Ccr.Sidecar;

/// <summary>The memory that all HTTP bodies and all SQL may take together. Nobody waits for it.</summary>
internal sealed class MemoryBudget(long bytes)
{
    private long _used;

    /// <summary>A third of the heap's limit, which .NET derives from that of a container.</summary>
    public static MemoryBudget OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 3);

    /// <summary>The error for a message that does not fit.</summary>
    /// <param name="what">The message, such as "an HTTP body".</param>
    public string WhyRejected(string what) =>
        $"The sidecar has no memory for {what}. All HTTP bodies and SQL together may take {bytes >> 20} MiB. Send less "
        + "at once, or raise the sidecar's memory limit.";

    public Share NewShare() => new(this);

    private bool TryAdd(long change)
    {
        if (Interlocked.Add(ref _used, change) > bytes && change > 0)
        {
            Interlocked.Add(ref _used, -change);
            return false;
        }

        return true;
    }

    /// <summary>What one connection or request holds. Only one thread may use it at a time.</summary>
    internal sealed class Share(MemoryBudget budget) : IDisposable
    {
        public MemoryBudget Budget => budget;

        public long Bytes { get; private set; }

        /// <summary>Returns false, and changes nothing, if the budget lacks the increase.</summary>
        public bool TryResize(long bytes)
        {
            bool fits = bytes == Bytes || budget.TryAdd(bytes - Bytes);
            Bytes = fits ? bytes : Bytes;
            return fits;
        }

        public void Dispose() => TryResize(0);
    }
}
