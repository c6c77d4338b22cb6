using System.ComponentModel;
using System.Net.Sockets;
using System.Text;

namespace Ccr.Transport;

/// <summary>Where deposits connect. It accepts only when somebody claims one, so no thread waits here either.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DepositListener : IDisposable
{
    /// <summary>Connections that nobody has claimed yet; past that the oldest is closed.</summary>
    private const int UnclaimedMax = 64;

    private readonly Lock _lock = new();
    private readonly List<Socket> _unclaimed = [];
    private Socket? _socket;

    private DepositListener(Socket socket) => _socket = socket;

    /// <summary>Listens with the mode of a node's other sockets; null on a system without deposits.</summary>
    /// <param name="path">The socket's file.</param>
    /// <param name="groupId">The group that may connect; null: the owner alone.</param>
    /// <exception cref="IOException">It cannot listen there; the message says what to do.</exception>
    public static DepositListener? Start(string path, int? groupId)
    {
        if (!Platform.IsLinux)
        {
            return null;
        }

        Socket socket = UnixSocketFile.Listen(path, groupId);
        socket.Blocking = false;
        return new DepositListener(socket);
    }

    /// <summary>The receiving end of the deposit that has begun with this key; null when there is none.</summary>
    public Deposit? Claim(string key)
    {
        lock (_lock)
        {
            Socket? found = _unclaimed.Find(socket => HasKey(socket, key));
            for (int i = 0; found is null && i <= TransportLimits.Backlog && TryAccept() is { } next; i++)
            {
                found = HasKey(next, key) ? next : null;
            }

            if (found is null)
            {
                return null;
            }

            _unclaimed.Remove(found);
            found.Receive(stackalloc byte[Deposit.KeyOctets], SocketFlags.None, out _);
            return new Deposit(found, key);
        }
    }

    /// <summary>Stops listening, and removes the file.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _socket?.Dispose();
            _socket = null;
            _unclaimed.ForEach(socket => socket.Dispose());
            _unclaimed.Clear();
        }
    }

    private static bool HasKey(Socket socket, string key)
    {
        Span<byte> first = stackalloc byte[Deposit.KeyOctets];
        return socket.Receive(first, SocketFlags.Peek, out _) == first.Length && Ascii.Equals(first, key);
    }

    private Socket? TryAccept()
    {
        try
        {
            if (_socket?.Accept() is not { } accepted)
            {
                return null;
            }

            accepted.Blocking = false;
            if (_unclaimed.Count == UnclaimedMax)
            {
                _unclaimed[0].Dispose();
                _unclaimed.RemoveAt(0);
            }

            _unclaimed.Add(accepted);
            return accepted;
        }
        catch (SocketException)
        {
            return null; // nobody waits, or no descriptor is left: the claimant does without
        }
    }
}
