using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>The door's end of door.sock. The server that came last has it, and is never waited for.</summary>
internal sealed class DoorLine : IDisposable
{
    private const int UnsentMost = 4 * DoorLimits.ConnectionsMost;

    private readonly Poller _poller;
    private readonly PlainSocket _listener;
    private readonly string _path;
    private readonly Action<DoorWord> _heard;
    private readonly Queue<byte[]> _unsent = new();
    private readonly byte[] _room = new byte[DoorWord.OctetsMost];
    private PlainSocket? _server;

    internal DoorLine(string path, Poller poller, Action<DoorWord> heard)
    {
        (_path, _poller, _heard) = (path, poller, heard);
        File.Delete(path); // who had it has given up the door's lock
        _listener = poller.Watch(PlainSocket.OfPackets().Listening(new UnixDomainSocketEndPoint(path)), _ => Accept());
    }

    internal bool HasServer => _server is not null;

    internal void Tell(DoorWord word)
    {
        if (_server is not null)
        {
            _unsent.Enqueue(word.ToOctets());
            Flush();
        }
    }

    public void Dispose()
    {
        File.Delete(_path);
        _poller.Close(_listener);
        Drop();
    }

    private void Accept()
    {
        while (_listener.Accept() is var (socket, _))
        {
            Hear(); // the last words of the one before
            Drop();
            _server = _poller.Watch(socket, _ => Hear());
        }
    }

    private void Hear()
    {
        Flush();
        while (_server?.Receive(_room) is { } got && got != PlainSocket.WouldWait)
        {
            if (got > 0)
            {
                _heard(DoorWord.Of(_room.AsSpan(0, got)) ?? new DoorWord(DoorVerb.Failed));
            }
            else if (got != PlainSocket.WasReset) // it has left words of ours unread; its own are still there
            {
                Drop();
            }
        }
    }

    private void Flush()
    {
        while (_unsent.TryPeek(out byte[]? next) && _server!.Send(next) != PlainSocket.WouldWait)
        {
            _unsent.Dequeue();
        }

        if (_unsent.Count > UnsentMost)
        {
            Drop(); // it is stopped; when it goes on, it connects again and is told all
        }
    }

    private void Drop()
    {
        _poller.Close(_server);
        _server = null;
        _unsent.Clear();
    }
}
