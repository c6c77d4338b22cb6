namespace Ccr.Resources.Files.Tests.Support;

/// <summary>Another program that locks a file, in the one way or the other.</summary>
internal sealed class OtherProcess : IDisposable
{
    private readonly TestProcess _process;
    private bool _disposed;

    private OtherProcess(TestProcess process, bool hasLock)
    {
        _process = process;
        HasLock = hasLock;
    }

    internal bool HasLock { get; }

    internal static async Task<OtherProcess> LockAsync(string kind, string mode, string path)
    {
        TestProcess process = Start("lock", kind, mode, path);
        string? said = await process.ReadLineAsync();
        Assert.True(said is "locked" or "busy", $"the other process said '{said}'");
        return new OtherProcess(process, said == "locked");
    }

    internal static TestProcess Start(params string[] args) => Start(0, args);

    /// <summary>A process that may not take more memory for its objects; 0: any.</summary>
    internal static TestProcess Start(long heapOctetsMax, params string[] args)
    {
        string dotnet = Environment.ProcessPath!.EndsWith("dotnet", StringComparison.Ordinal)
            ? Environment.ProcessPath
            : "dotnet";
        TestCommand start = new([dotnet, typeof(OtherProcess).Assembly.Location, .. args])
        {
            Pipes = Pipes.Input | Pipes.Output,
        };
        start.Environment["DOTNET_TieredPGO"] = "0";
        if (heapOctetsMax > 0)
        {
            start.Environment["DOTNET_GCHeapHardLimit"] = heapOctetsMax.ToString("X");
        }

        return start.Start();
    }

    /// <summary>Lets go of the lock, and waits until the process has ended.</summary>
    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        _process.Input.Close();
        _process.WaitForExit();
        _process.Dispose();
    }
}
