namespace Ccr.Artemis;

/// <summary>A checkpoint does not fit into the disk space that its group may use.</summary>
internal sealed class StoreFullException(string message) : IOException(message)
{
    private const int NoSpace = 28; // ENOSPC
    private const int NoQuota = 122; // EDQUOT

    /// <summary>True also for what the kernel says of a full disk.</summary>
    internal static bool Means(IOException e) => e is StoreFullException || e.HResult is NoSpace or NoQuota;
}
