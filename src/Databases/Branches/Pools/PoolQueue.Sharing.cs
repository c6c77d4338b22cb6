using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>Pools whose databases share the connections of one server (ADR 0029).</content>
internal sealed partial class PoolQueue
{
    /// <summary>How long a pool tries a full server, if it has no connection to wait for.</summary>
    private const int ServerFullMs = 2_000;

    private Task _connecting = Task.CompletedTask;

    /// <summary>The first and the last of a series of rejections. Null once a connection has opened.</summary>
    private (long FirstMs, long LastMs)? _rejected;

    /// <summary>
    /// Gives the server's other pools a connection before this one takes them all. Transactions that have filled the
    /// server could otherwise neither go on nor end. The caller holds the lock.
    /// </summary>
    private void ConnectOthers()
    {
        foreach (XaDatabase database in driver.OfSameServer.Where(one => !one.IsTenant))
        {
            if (database.Pool is { _admitted.Count: 0, _connecting.IsCompleted: true, Driver.IsWriteLock: false } other
                && other != this)
            {
                other._connecting = DetachedTask.Run(other.ConnectAsync);
            }
        }
    }

    private async Task ConnectAsync()
    {
        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            DbConnection connection = await driver.OpenAsync(CancellationToken.None).ConfigureAwait(false);
            await connection.DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
            // A transaction that needs this database reports the error.
        }
    }

    /// <summary>
    /// Pauses before the next attempt at a full server. The other pools may have idle connections there, and a closed
    /// connection counts until its backend has ended. Returns false if the server stays full.
    /// </summary>
    private async Task<bool> WaitForRoomAsync(CancellationToken cancellation)
    {
        long now = NowMs, firstMs;
        bool isFirst;
        lock (OpenTransaction.Lock)
        {
            isFirst = _rejected is not { } before || now - before.LastMs > ServerFullMs;
            firstMs = isFirst ? now : _rejected!.Value.FirstMs;
            _rejected = (firstMs, now);
        }

        if (now - firstMs >= ServerFullMs)
        {
            return false;
        }

        foreach (XaDatabase database in isFirst ? driver.OfSameServer : [])
        {
            database.Pool.Clear();
        }

        await driver.Time.DelayAsync(DriverPool.BackendExitMs, cancellation).ConfigureAwait(false);
        return true;
    }

    /// <summary>Closes the driver's connections. The pool then grows step by step again.</summary>
    private void Clear()
    {
        lock (OpenTransaction.Lock)
        {
            _peak = (_open, NowMs);
        }

        driver.Clear();
    }
}
