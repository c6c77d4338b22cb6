namespace Ccr.Resources.Xa;

/// <summary>Releases a semaphore when it is disposed of. The default value releases nothing.</summary>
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
