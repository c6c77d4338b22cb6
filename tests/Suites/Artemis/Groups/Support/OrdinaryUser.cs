using System.Diagnostics;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Groups.Support;

/// <summary>Commands of a user without any capability.</summary>
internal static class OrdinaryUser
{
    internal static string Become => Environment.UserName == "root"
        ? "setpriv --reuid 65534 --regid 65534 --clear-groups --bounding-set -all --inh-caps -all --no-new-privs"
        : "";

    /// <summary>Starts a line of the shell's language in a folder.</summary>
    internal static Process Start(Work work, string line, bool isPiped = false) => Process.Start(
        new ProcessStartInfo("/bin/sh", ["-c", $"exec {Become} sh -c \"$0\"", line])
        {
            WorkingDirectory = work.Folder,
            RedirectStandardInput = isPiped,
            RedirectStandardOutput = isPiped,
            Environment =
            {
                ["PATH"] = "/usr/bin:/bin",
                ["HOME"] = work.Folder,
                ["SHELL"] = "/bin/sh",
                ["DOTNET_ROOT"] = Path.GetDirectoryName(ThisBuild.Dotnet),
            },
        })!;

    /// <summary>The exit code of "ccrctl artemis".</summary>
    internal static async Task<int> CcrctlAsync(Work work, string verb, string rest)
    {
        using Process process =
            Start(work, $"exec '{Path.Combine(AppContext.BaseDirectory, "ccrctl")}' artemis {verb} --dir . {rest}");
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    /// <summary>kill -9 of the group; ends with the command that serves it.</summary>
    internal static Task<int> KillAsync(GroupFolder group, Task<int> serving)
    {
        if (group.Member is { } pid)
        {
            _ = Signals.Send(pid, Signals.Kill);
        }

        return serving.WaitAsync(TimeSpan.FromSeconds(60));
    }
}
