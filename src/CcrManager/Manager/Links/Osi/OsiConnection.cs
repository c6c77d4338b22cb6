using Ccr.Osi;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>Uses one OSI association.</summary>
internal interface IOsiUser
{
    /// <summary>Called on the receiving thread, without the connection's lock.</summary>
    void OnEvent(OsiEvent received, int bytes);

    /// <summary>Called once, under the connection's lock, when the association ends.</summary>
    void OnEnded(OsiEnd end)
    {
    }

    /// <summary>Called last on the receiving thread, without the lock, when the socket has closed.</summary>
    void OnClosed(OsiEnd end)
    {
    }

    /// <summary>Called periodically, under the lock, while the association is open.</summary>
    void OnTick(long now)
    {
    }
}

/// <summary>Joins an association's state machine to its socket, and enforces its timeouts.</summary>
internal sealed class OsiConnection(OsiNetwork network, OsiAssociation association)
{
    /// <summary>Closing with unread input resets the connection, which could discard our last SPDU.</summary>
    private const int CloseWaitMs = 1_000;

    private readonly Lock _lock = new();
    private readonly List<OsiEvent> _events = [];
    private long _waitingSince = network.Time.GetTimestamp();
    private int _pendingBytes;
    private bool _hasEnded;

    /// <summary>The association. Use it only within <see cref="Enter"/>.</summary>
    public OsiAssociation Association => association;

    /// <summary>Null while the TCP connection is being opened.</summary>
    public FramedConnection? Socket { get; private set; }

    /// <summary>Null until a caller is accepted.</summary>
    public IOsiUser? User { get; set; }

    /// <summary>Takes the lock. Leaving the scope moves the association's output to the socket's buffer.</summary>
    public Scope Enter()
    {
        _lock.Enter();
        return new Scope(this);
    }

    public void Attach(FramedConnection socket)
    {
        using (Enter())
        {
            Socket = socket;
        }

        Flush();
    }

    public void Receive(ReadOnlySpan<byte> bytes)
    {
        using (Enter())
        {
            association.Receive(bytes, _events);
        }

        _pendingBytes = Math.Min(_pendingBytes + bytes.Length, TpktReader.TsduBytesMax);
        foreach (OsiEvent received in _events)
        {
            if (received is AssociateRequested request)
            {
                network.Admission.Answer(this, request);
            }
            else
            {
                User!.OnEvent(received, _pendingBytes);
            }

            _pendingBytes = 0;
        }

        using (Enter())
        {
            _events.Clear();
        }
    }

    /// <summary>Sends what is buffered, and closes the socket if nothing more can come.</summary>
    public void Flush()
    {
        Socket?.Flush();
        if (association.End is { AwaitsClose: false } end && _hasEnded)
        {
            Socket?.Close(end.Why.Text);
        }
    }

    /// <summary>Aborts the association, and closes the socket at once.</summary>
    public void Close(string reason)
    {
        using (Enter())
        {
            association.Abort(new Refusal(RefusalCode.AssociationLost, reason));
        }

        Socket?.Close(reason);
    }

    /// <summary>The socket has closed, or could not be opened.</summary>
    public void Closed(string reason)
    {
        using (Enter())
        {
            _events.Clear();
            association.Disconnected(reason);
        }

        User?.OnClosed(association.End!);
    }

    public void Tick(long now)
    {
        bool isOverdue;
        using (Enter())
        {
            double waitedMs = network.Time.GetElapsedTime(_waitingSince, now).TotalMilliseconds;
            int timeoutMs = network.Options.HelloTimeoutMs;
            isOverdue = !association.IsOpen && waitedMs > (_hasEnded ? CloseWaitMs : timeoutMs);
            if (association.IsOpen)
            {
                _waitingSince = now;
                User!.OnTick(now);
            }
            else if (isOverdue)
            {
                string why = $"The association was not set up or released within {timeoutMs} ms.";
                association.Abort(new Refusal(RefusalCode.NodeUnreachable, why), EndKind.Failed);
            }
        }

        Flush();
        if (isOverdue)
        {
            Socket?.Close(association.End!.Why.Text);
        }
    }

    public override string ToString() => $"OSI association {(association.IsInitiator ? "to" : "from")} "
        + $"{User?.ToString() ?? "?"} ({Socket?.Description})";

    private void Leave()
    {
        try
        {
            if (Socket is not null && association.Output.Length > 0)
            {
                network.CountSent(association.Output.Length);
                Socket.SendEncoded(association.Output.Written);
                association.Output.Reset();
            }

            // The user gets all events before it learns of an end that followed them.
            if (association.End is { } end && !_hasEnded && _events.Count == 0)
            {
                (_hasEnded, _waitingSince) = (true, network.Time.GetTimestamp());
                network.LogEnd(this, end);
                User?.OnEnded(end);
            }
        }
        finally
        {
            _lock.Exit();
        }
    }

    /// <summary>Holds the connection's lock.</summary>
    internal readonly ref struct Scope(OsiConnection connection)
    {
        public void Dispose() => connection.Leave();
    }
}
