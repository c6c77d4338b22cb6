namespace Ccr.Artemis;

/// <summary>
/// How many connections fit under the hard limit of open files. The door needs two descriptors for each. So does a
/// checkpoint, whose copies lie above the program's numbers and the jacket's.
/// </summary>
internal static class DescriptorBudget
{
    private const long JacketNumbers = 1032;

    /// <summary>Further clients wait in the backlog. A fifth is left for the program's other files.</summary>
    internal static long Connections { get; } = Math.Max(1, (Limit() - JacketNumbers) * 2 / 5);

    /// <summary>The door inherits the same limit as the program.</summary>
    private static long Limit()
    {
        Libc.ResourceLimit limit = default;
        return Libc.getrlimit(Libc.OpenFilesLimit, ref limit) == 0 ? (long)limit.Most : int.MaxValue;
    }
}
