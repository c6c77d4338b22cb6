using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// A connection whose statements run one after the other, and are never cancelled. A caller only stops waiting, because
/// a driver's cancellation can take seconds while commits are paused.
/// </summary>
internal sealed class SerialSession(DbConnection connection)
{
    private readonly Lock _lock = new();
    private Task _last = Task.CompletedTask;

    public Task<T> RunAsync<T>(Func<DbConnection, Task<T>> run, CancellationToken cancel)
    {
        lock (_lock)
        {
            Task<T> next = AfterAsync(_last, run);
            _last = next;
            return next.WaitAsync(cancel);
        }
    }

    /// <summary>
    /// Closes the connection. If a statement is running, the socket is closed first, so that a hanging server cannot
    /// delay the close.
    /// </summary>
    public Task CloseAsync()
    {
        if (!_last.IsCompleted)
        {
            DriverTraits.SocketOf(connection)?.Dispose();
        }

        return RunAsync(
            static async closing =>
            {
                await closing.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return true;
            },
            CancellationToken.None);
    }

    private async Task<T> AfterAsync<T>(Task earlier, Func<DbConnection, Task<T>> run)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await run(connection).ConfigureAwait(false);
    }
}
