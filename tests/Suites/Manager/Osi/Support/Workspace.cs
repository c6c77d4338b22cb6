namespace Ccr.Osi.Tests;

/// <summary>A temporary directory in which a test runs programs.</summary>
internal sealed class Workspace : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ccr-osi-");

    public string PathOf(string name) => Path.Combine(_directory.FullName, name);

    /// <summary>Checks the exit code. Returns standard output, or standard error if a failure is expected.</summary>
    public async Task<string> RunAsync(string[] command, int exitCode = 0)
    {
        TestCommand run = new(command) { Directory = _directory.FullName, Limit = TimeSpan.FromMinutes(6) };
        ProcessResult result = await run.RunAsync(exitCode);
        return exitCode == 0 ? result.Output : result.Error;
    }

    public void Dispose() => _directory.Delete(recursive: true);
}
