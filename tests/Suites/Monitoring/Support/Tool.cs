namespace Ccr.Monitoring.Tests.Support;

/// <summary>Runs a program to its end.</summary>
internal static class Tool
{
    /// <summary>Returns the exit code, and both outputs.</summary>
    public static async Task<(int Code, string Output)> RunAsync(string[] command, string input = "")
    {
        ProcessResult run = await new TestCommand(command) { Input = input, Limit = Eventually.Limit }.RunAsync(null);
        return (run.ExitCode, run.Text);
    }

    public static async Task<string> SucceedsAsync(string[] command, string input = "")
    {
        (int code, string output) = await RunAsync(command, input);
        Assert.True(code == 0, output);
        return output;
    }
}
