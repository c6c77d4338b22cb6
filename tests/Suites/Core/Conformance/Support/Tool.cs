namespace Ccr.Conformance.Support;

/// <summary>Runs a command of another tool chain.</summary>
internal static class Tool
{
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(2);

    /// <summary>Runs it in a folder; a failure is an exception with everything that it printed.</summary>
    internal static async Task<string> RunAsync(string folder, string command, params string[] arguments) =>
        (await new TestCommand([command, .. arguments]) { Directory = folder, Limit = Longest }.RunAsync()).Text;
}
