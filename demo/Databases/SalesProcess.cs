using System.Diagnostics;

namespace Ccr.Demo.Sales;

/// <summary>A running program that writes sales. Disposing of it is kill -9.</summary>
public sealed class SalesProcess(Process process) : IDisposable
{
    public Task PauseAsync() => SignalAsync("STOP");

    public Task ResumeAsync() => SignalAsync("CONT");

    public void ThrowIfEnded()
    {
        if (process.HasExited)
        {
            throw new InvalidOperationException($"The program has ended with exit code {process.ExitCode}.");
        }
    }

    public async Task WaitForSuccessAsync(CancellationToken cancellation)
    {
        await process.WaitForExitAsync(cancellation);
        if (process.ExitCode != 0)
        {
            ThrowIfEnded();
        }
    }

    public void Dispose()
    {
        process.Kill();
        process.WaitForExit();
        process.Dispose();
    }

    private async Task SignalAsync(string signal)
    {
        ThrowIfEnded();
        using Process kill = Process.Start("sh", ["-c", $"kill -{signal} {process.Id}"]);
        await kill.WaitForExitAsync();
    }
}
