using Ccr.Databases.Testing;

namespace Ccr.Http.Tests;

/// <summary>A process of a test: the applications of TestApp http, or a node.</summary>
internal sealed class Child(TestProcess process) : IAsyncDisposable
{
    private Task<string>? _firstLine;

    public bool HasExited => process.HasExited;

    /// <summary>Starts a program that was built beside these tests: "Ccr.Node", "ccr-node".</summary>
    public static Child Start(
        string project, string assembly, string workingFolder, string? failpoint, params string[] args) =>
        new(new TestCommand(["dotnet", ThisBuild.OutputOf(project, assembly + ".dll"), .. args])
        {
            Directory = workingFolder,
            Environment = { ["CCR_FAILPOINT"] = failpoint },
        }.Start());

    /// <summary>The first line that it prints.</summary>
    public Task<string> LineAsync() => _firstLine ??= process.ExpectLineAsync(limit: TimeSpan.FromSeconds(60));

    public Task ExitedAsync() => process.ExitCodeAsync(Wait.Limit);

    public ValueTask DisposeAsync()
    {
        process.Dispose();
        return ValueTask.CompletedTask;
    }
}
