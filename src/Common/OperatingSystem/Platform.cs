using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Ccr.Os;

/// <summary>
/// Which code runs: that for Linux, that for Windows, or the portable code for all other systems, such as macOS.
/// </summary>
internal static class Platform
{
    /// <summary>With the value 1, this environment variable makes Linux run the portable code.</summary>
    internal const string Switch = "CCR_TEST_PORTABLE";

    /// <summary>What a process with the switch writes to standard error, once.</summary>
    internal const string SwitchWarning = $"Ccr: {Switch}=1 is only for tests. It turns off the check of the users "
        + "that connect to a port. Remove it in production.";

    private static readonly bool s_isForced =
        OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable(Switch) == "1";

    [SupportedOSPlatformGuard("linux")]
    internal static bool IsLinux => OperatingSystem.IsLinux() && !s_isForced;

    [SupportedOSPlatformGuard("windows")]
    internal static bool IsWindows => OperatingSystem.IsWindows();

    [UnsupportedOSPlatformGuard("windows")]
    internal static bool IsPortable => !IsLinux && !IsWindows;

    /// <summary>Refuses a part that has no portable code.</summary>
    /// <param name="part">The subject of the sentence: "A node".</param>
    /// <param name="advice">What to do instead, without a full stop.</param>
    /// <exception cref="PlatformNotSupportedException">This is another system.</exception>
    internal static void RequireLinuxOrWindows(string part, string advice)
    {
        if (IsPortable)
        {
            throw new PlatformNotSupportedException($"{part} needs Linux or Windows: on this system, {advice}.");
        }
    }

    /// <summary>
    /// Keeps the portable code from the C library. Another system has functions of the same names, but with other
    /// flags, structures and error numbers.
    /// </summary>
    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "It must run before the first import is bound.")]
    internal static void BlockNativeCalls()
    {
        if (IsPortable)
        {
            NativeLibrary.SetDllImportResolver(
                typeof(Platform).Assembly,
                static (library, _, _) => throw new DllNotFoundException(
                    $"This part of Ccr needs Linux or Windows: it has no portable code for its call of {library}."));
        }

        if (s_isForced)
        {
            Console.Error.WriteLine(SwitchWarning);
        }
    }
}
