namespace Ccr.Resources.Xa;

/// <summary>A place in a semaphore, until it is disposed of. The default value holds none.</summary>
internal readonly struct SemaphoreLease(SemaphoreSlim? semaphore) : IDisposable
{
    public void Dispose() => semaphore?.Release();
}

internal static class Semaphores
{
    public static async ValueTask<SemaphoreLease> EnterAsync(this SemaphoreSlim semaphore, CancellationToken cancel)
    {
        await semaphore.WaitAsync(cancel).ConfigureAwait(false);
        return new SemaphoreLease(semaphore);
    }
}
