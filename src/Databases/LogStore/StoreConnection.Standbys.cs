using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>A write to the log counts only when the standbys have it (ADR 0046).</content>
internal sealed partial class StoreConnection
{
    private const int ReadingMs = 1_000;

    /// <summary>Identifies the server that gets the next write. It was read before that write.</summary>
    private volatile string? _senders;

    /// <summary>Runs a write, and waits for the standbys. Other statements can use the connection meanwhile.</summary>
    /// <param name="write">Uses this connection.</param>
    /// <param name="server">The server's state at the last heartbeat.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="IOException">A failover may undo the write.</exception>
    public bool WriteReplicated(Func<bool> write, ServerState server, CancellationToken cancel)
    {
        if (databases.Standbys is not { } watch || !MayNeedWait(watch, server))
        {
            _senders = null;
            return write();
        }

        StandbyQuery query = new(
            () => _connection, statements => Task.FromResult(Run(statements, StandbyQuery.TextsOf, cancel)));
        string senders = _senders ??= Blocking.Run(new ValueTask<string>(watch.SendersAsync(query)));
        try
        {
            if (!write())
            {
                return false;
            }

            Blocking.Run(watch.AwaitAsync(query, senders, shares: false, cancel));
            return true;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            _senders = null;
            throw e as IOException ?? new IOException(e.Message, e);
        }
    }

    /// <summary>The heartbeat shows a new standby, but only a reading shows whether it has to be waited for.</summary>
    private static bool MayNeedWait(StandbyWatch watch, ServerState server) => watch.IsAsynchronous
        || ((server == ServerState.Unknown || server is { IsSynchronous: false, StandbyNames: [_, ..] })
            && !(watch.WasRead && watch.MsSinceReading < ReadingMs));
}
