using System.Diagnostics;

namespace Ccr.Os;

/// <summary>The end of this process.</summary>
internal static class ProcessEnd
{
    /// <summary>
    /// Ends it at once: no handler runs, no thread is waited for, and nothing that another thread is about to do or to
    /// say is done or said.
    /// </summary>
    internal static void Now(int exitCode)
    {
        if (Platform.IsWindows)
        {
            _ = Win32.TerminateProcess(Win32.GetCurrentProcess(), exitCode);
        }
        else if (Platform.IsLinux)
        {
            Libc.ExitNow(exitCode);
        }
        else
        {
            Process.GetCurrentProcess().Kill(); // Environment.Exit would keep the code, but lets other threads go on
        }
    }
}
