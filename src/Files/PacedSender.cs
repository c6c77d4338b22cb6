using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Resources.Files;

/// <summary>
/// Sends the messages of a connection no faster than its peer reads them. A few full frames at once would overflow the
/// connection's buffer, and that ends the requests of all transactions.
/// </summary>
internal sealed class PacedSender(FramedConnection connection)
{
    private readonly Lock _gate = new();

    /// <summary>Puts a message into the buffer as soon as that has room. The caller flushes it.</summary>
    internal async ValueTask SendAsync(FilesMessage message, CancellationToken cancellation)
    {
        while (TrySend(message) is { } backlog)
        {
            connection.Flush();
            await backlog.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private Task? TrySend(FilesMessage message)
    {
        lock (_gate)
        {
            Task? backlog = connection.Backlog;
            if (backlog is null)
            {
                connection.Send(message);
            }

            return backlog;
        }
    }
}
