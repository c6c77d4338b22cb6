using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// The system on which programs can be checkpointed and resumed. A witness, and a look at a group's files, also work
/// on other kinds of Linux.
/// </summary>
internal static class SupportedSystem
{
    /// <summary>Why this machine is no such system, or null.</summary>
    internal static string? Problem => Difference is { } difference
        ? $"ARTEMIS needs Linux x86-64 with glibc, but this machine {difference}. Run the program on such a machine."
        : null;

    private static string? Difference =>
        !OperatingSystem.IsLinux() ? "does not run Linux"
        : RuntimeInformation.ProcessArchitecture != Architecture.X64
            ? $"has the architecture {RuntimeInformation.ProcessArchitecture}"
        : !Libc.IsGlibc ? "has another C library, such as musl"
        : null;

    /// <summary>Call it before anything is started or written.</summary>
    /// <exception cref="IOException">This machine is no such system.</exception>
    internal static void Require()
    {
        if (Problem is { } problem)
        {
            throw new IOException(problem);
        }
    }
}
