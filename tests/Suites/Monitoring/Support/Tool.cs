using System.Diagnostics;

namespace Ccr.Monitoring.Tests.Support;

/// <summary>Runs a program to its end.</summary>
internal static class Tool
{
    /// <summary>Returns the exit code, and both outputs.</summary>
    public static async Task<(int Code, string Output)> RunAsync(string[] command, string input = "")
    {
        using Process process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            Task<string[]> outputs =
                Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
            await process.WaitForExitAsync().WaitAsync(Eventually.Limit);
            return (process.ExitCode, string.Concat(await outputs));
        }
        finally
        {
            process.Kill();
        }
    }

    public static async Task<string> SucceedsAsync(string[] command, string input = "")
    {
        (int code, string output) = await RunAsync(command, input);
        Assert.True(code == 0, output);
        return output;
    }
}
