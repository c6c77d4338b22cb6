using Microsoft.Extensions.Hosting;

namespace Ccr.CcrManager;

/// <summary>
/// Ends the process of a manager that cannot continue (SEM-17). Normally it stops the host. The process exits at once
/// only if ExitOnFailure is set.
/// </summary>
internal static class FailureExit
{
    public static void End(CcrManagerOptions options, IHostApplicationLifetime? lifetime, string reason, int exitCode)
    {
        if (!options.ExitOnFailure)
        {
            lifetime?.StopApplication();
            return;
        }

        // Write to stderr, because the logger may not flush before the exit.
        Console.Error.WriteLine(reason);
        Console.Error.Flush();
        ProcessEnd.Now(exitCode);
    }
}
