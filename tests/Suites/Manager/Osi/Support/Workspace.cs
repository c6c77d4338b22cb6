using System.Diagnostics;

namespace Ccr.Osi.Tests;

/// <summary>A temporary directory in which a test runs programs.</summary>
internal sealed class Workspace : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ccr-osi-");

    public string PathOf(string name) => Path.Combine(_directory.FullName, name);

    /// <summary>Checks the exit code. Returns standard output, or standard error if a failure is expected.</summary>
    public async Task<string> RunAsync(string[] command, int exitCode = 0)
    {
        using Process process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = _directory.FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        Task<string> output = process.StandardOutput.ReadToEndAsync(), error = process.StandardError.ReadToEndAsync();
        try
        {
            await process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(6));
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }

        Assert.True(process.ExitCode == exitCode, $"{command[0]}: {process.ExitCode}\n{await error}\n{await output}");
        return await (exitCode == 0 ? output : error);
    }

    public void Dispose() => _directory.Delete(recursive: true);
}
