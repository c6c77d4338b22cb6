using System.ComponentModel;
using System.Diagnostics;

namespace Ccr.Ccrctl.SystemServices;

/// <summary>Runs the system's own programs: systemctl, useradd, sc.</summary>
internal class SystemTool
{
    /// <summary>The exit code, and all that it printed.</summary>
    public virtual async Task<(int Code, string Said)> AskAsync(string[] command, CancellationToken cancellation)
    {
        try
        {
            ProcessTextOutput tool = await Process.RunAndCaptureTextAsync(command[0], command[1..], cancellation);
            cancellation.ThrowIfCancellationRequested();
            return (tool.ExitStatus.ExitCode, (tool.StandardOutput + tool.StandardError).Trim());
        }
        catch (Win32Exception missing)
        {
            throw new IOException(
                $"Services need '{command[0]}', which cannot be run here: put it on the PATH, or run ccr-node in the "
                + "foreground.", missing);
        }
    }

    /// <exception cref="IOException">It failed; the message has its own words.</exception>
    public async Task RunAsync(string[] command, CancellationToken cancellation)
    {
        if (await AskAsync(command, cancellation) is (not 0 and int code, string said))
        {
            throw new IOException($"'{string.Join(' ', command)}' failed with code {code}: {said}");
        }
    }
}
