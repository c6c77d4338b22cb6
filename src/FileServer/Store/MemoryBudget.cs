using Ccr.Protocol.Messages;

namespace Ccr.Resources.Files.Store;

/// <summary>Octets that all actions together keep in memory: of their updates, and of requests that wait.</summary>
internal sealed class MemoryBudget(long octetsMax)
{
    private long _octets;

    /// <summary>Octets in use.</summary>
    internal long Octets => Interlocked.Read(ref _octets);

    /// <summary>The limit, or half of the memory that this process may have where that is less.</summary>
    internal static long MostOfThisProcess()
    {
        long there = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        return there > 0 ? Math.Min(FileLimits.StoreOctetsMax, there / 2) : FileLimits.StoreOctetsMax;
    }

    /// <summary>Takes octets, or gives them back where they are negative; those are never refused.</summary>
    /// <exception cref="StoreRefusedException">There is no room for them.</exception>
    internal void Take(long octets)
    {
        if (Interlocked.Add(ref _octets, octets) > octetsMax && octets > 0)
        {
            Interlocked.Add(ref _octets, -octets);
            throw new StoreRefusedException(
                RefusalCode.RetryLater,
                $"The updates of all open transactions fill the {octetsMax} bytes of memory that this Server has for "
                + "them: retry later.");
        }
    }
}
