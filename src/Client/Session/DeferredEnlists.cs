using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Client;

/// <summary>
/// Notifies an embedded manager of a new transaction, without waking that manager while the databases prepare (ADR
/// 0010). The Enlist stays buffered briefly, until the next message. A manager in another process must get the Enlist
/// at once, because this process may be paused (SEM-9).
/// </summary>
internal sealed class DeferredEnlists(TimeProvider time)
{
    /// <summary>Longer than most prepare phases, and short compared with every timeout.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(50);

    private int _isFlushDue;

    /// <summary>Buffers the Enlist. Returns false if the caller must send it at once instead.</summary>
    public bool TryTell(FramedConnection connection, Enlist enlist)
    {
        if (!connection.IsInProcess)
        {
            return false;
        }

        connection.Send<SessionMessage>(enlist);
        if (Interlocked.Exchange(ref _isFlushDue, 1) == 0)
        {
            _ = FlushLaterAsync(connection);
        }

        return true;
    }

    private async Task FlushLaterAsync(FramedConnection connection)
    {
        await Task.Delay(Delay, time).ConfigureAwait(false);
        Interlocked.Exchange(ref _isFlushDue, 0);
        connection.Flush();
    }
}
