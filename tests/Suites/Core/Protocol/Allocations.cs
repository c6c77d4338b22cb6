namespace Ccr.Core.Tests.Protocol;

internal static class Allocations
{
    /// <summary>
    /// The bytes that this thread has allocated. A background collection adds the unused rest of the thread's
    /// allocation buffer to that count, up to 8 KiB. So this empties the buffer first.
    /// </summary>
    public static long Begin()
    {
        GC.Collect(0);
        return GC.GetAllocatedBytesForCurrentThread();
    }
}
