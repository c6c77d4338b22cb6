namespace Ccr.Sidecar;

/// <summary>
/// The connections of one port. A connection is spare unless it is held. At the limit, the one that has been spare for
/// the longest time makes room for a new one.
/// </summary>
internal sealed class PortConnections(int limit = SidecarLimits.Connections)
{
    private readonly Lock _lock = new();
    private readonly HashSet<Connection> _all = [];
    private readonly LinkedList<Connection> _spare = [];
    private bool _isDraining;

    /// <summary>True if a new connection would be refused.</summary>
    public bool IsFull
    {
        get
        {
            lock (_lock)
            {
                return _all.Count >= limit && _spare.Count == 0;
            }
        }
    }

    /// <summary>Returns null if the port is full.</summary>
    public Connection? TryAdd()
    {
        lock (_lock)
        {
            if (_all.Count >= limit)
            {
                if (_spare.First is not { } oldest)
                {
                    return null;
                }

                oldest.Value.Close();
            }

            return new(this);
        }
    }

    /// <summary>Stops each connection as soon as it is spare.</summary>
    public void Drain()
    {
        lock (_lock)
        {
            _isDraining = true;
            Array.ForEach([.. _spare], one => one.Close());
        }
    }

    public void StopAll()
    {
        lock (_lock)
        {
            _isDraining = true;
            Array.ForEach([.. _all], one => one.Close());
        }
    }

    internal sealed class Connection : IDisposable
    {
        private readonly PortConnections _port;
        private readonly LinkedListNode<Connection> _node;

        /// <summary>It has no timer and no link, so it needs no disposal.</summary>
        private readonly CancellationTokenSource _stop = new();
        private int _holds;

        /// <summary>Call it under the port's lock.</summary>
        public Connection(PortConnections port)
        {
            (_port, _node) = (port, new(this));
            port._all.Add(this);
            BecomeSpare();
        }

        /// <summary>Cancelled when the connection has to make room, or the sidecar stops.</summary>
        public CancellationToken Stop => _stop.Token;

        /// <summary>Until the result is disposed of, the connection makes no room, and a stop waits for it.</summary>
        public Holding Hold()
        {
            lock (_port._lock)
            {
                _holds++;
                _node.List?.Remove(_node);
                return new(this);
            }
        }

        public void Dispose()
        {
            lock (_port._lock)
            {
                _port._all.Remove(this);
                _node.List?.Remove(_node);
            }
        }

        public void Close()
        {
            Dispose();
            _ = _stop.CancelAsync(); // the callbacks must not run under the lock
        }

        private void BecomeSpare()
        {
            if (_port._isDraining)
            {
                Close();
            }
            else if (_port._all.Contains(this))
            {
                _port._spare.AddLast(_node);
            }
        }

        internal readonly struct Holding(Connection connection) : IDisposable
        {
            public void Dispose()
            {
                lock (connection._port._lock)
                {
                    if (--connection._holds == 0)
                    {
                        connection.BecomeSpare();
                    }
                }
            }
        }
    }
}
