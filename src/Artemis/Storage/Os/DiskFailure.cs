namespace Ccr.Artemis;

/// <summary>Tells the errors of a disk from those of a lock or a path.</summary>
internal static class DiskFailure
{
    private const int InputOutput = 5, NoSpace = 28, ReadOnly = 30, Quota = 122;

    /// <summary>True if it, or its cause, says that a disk is dead, full or read-only.</summary>
    internal static bool Means(Exception? error) =>
        error is IOException { HResult: InputOutput or NoSpace or ReadOnly or Quota }
        || (error is not null && Means(error.InnerException));
}
