using System.Diagnostics;

namespace Ccr.Bench;

/// <summary>Until it is disposed of, programs are started in native code, or as .NET runs them.</summary>
internal sealed class NativeCode : IDisposable
{
    private const string Variable = "CCR_NATIVE";

    private readonly string? _before = Environment.GetEnvironmentVariable(Variable);

    /// <param name="folder">Of native programs; null: none are used.</param>
    internal NativeCode(string? folder) => Environment.SetEnvironmentVariable(Variable, folder);

    /// <summary>Has these projects of src as deploy/README.md installs them: CCR_NATIVE, or made now.</summary>
    internal static async Task<string> FolderAsync(IReport report, string[] projects, CancellationToken cancellation)
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } given)
        {
            return given;
        }

        report.Progress($"making native code of {string.Join(", ", projects)}");
        string script = Path.Combine(Results.Checkout(), "eng", "native.sh");
        using Process make = Process.Start(new ProcessStartInfo("bash", [script, "", .. projects])
        {
            RedirectStandardOutput = true,
        })!;
        string folder = await make.StandardOutput.ReadToEndAsync(cancellation);
        await make.WaitForExitAsync(cancellation);
        return make.ExitCode == 0
            ? folder.Trim()
            : throw new InvalidOperationException("No native code could be made; why stands above.");
    }

    public void Dispose() => Environment.SetEnvironmentVariable(Variable, _before);
}
