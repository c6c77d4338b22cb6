namespace Ccr.Services.Tests;

/// <summary>One of the programs as a process; killed at the end of the test, if it still runs.</summary>
internal static class RunningProgram
{
    public static TestProcess Start(
        string name, string folder, string[] args, params (string Name, string Value)[] environment)
    {
        string library = Path.Combine(AppContext.BaseDirectory, name + ".dll");
        string native = Environment.GetEnvironmentVariable("CCR_NATIVE") ?? ""; // as in demo/Processes
        string[] program = native.Length == 0 ? ["dotnet", library] : [Path.Combine(native, name)];
        TestCommand command = new([.. program, .. args]) { Directory = folder, Limit = Wait.Limit };
        Array.ForEach(environment, one => command.Environment[one.Name] = one.Value);
        return command.Start();
    }

    /// <summary>Reads standard output until a line begins with the text. Returns that line, trimmed.</summary>
    public static async Task<string> PrintsAsync(this TestProcess program, string text) =>
        (await program.ExpectLineAsync(text)).Trim();
}
