using System.Buffers;
using System.ComponentModel;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Ccr.Protocol.Ber;

namespace Ccr.Transport;

/// <summary>
/// One end of a connection at which nobody waits: a frame that is put in wakes no thread, and the kernel keeps it for
/// the other end even if the sender is stopped or killed. No call blocks, and none is asynchronous, for the runtime
/// would watch the socket from then on. Linux only. Ccr no longer uses it (ADR 0010); it stays for
/// programs that were written for release 0.2.0.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Deposit : IDisposable
{
    /// <summary>Letters of the key with which a connection begins.</summary>
    internal const int KeyOctets = 32;

    /// <summary>The kernel takes a write of this size whole, or not at all.</summary>
    private const int FrameOctetsMax = 2_048;

    /// <summary>So much waits at most, and one read takes it all.</summary>
    private const int OctetsMax = 128 << 10;

    private readonly Lock _lock = new();
    private readonly BerWriter _writer = new();
    private Socket? _socket;

    internal Deposit(Socket socket, string key) => (_socket, Key) = (socket, key);

    /// <summary>By this the listener finds the connection (<see cref="DepositListener.Claim"/>).</summary>
    public string Key { get; }

    /// <summary>The sender's end; null where nobody listens there now.</summary>
    public static Deposit? TryConnect(string path)
    {
        if (!Platform.IsLinux || !File.Exists(path))
        {
            return null;
        }

        Socket? socket = null;
        try
        {
            socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
            socket.SendBufferSize = OctetsMax / 2; // the kernel doubles it, and counts its own records in
            socket.Connect(new UnixDomainSocketEndPoint(path));
            string key = RandomNumberGenerator.GetHexString(KeyOctets);
            socket.Send(Encoding.ASCII.GetBytes(key));
            return new Deposit(socket, key);
        }
        catch (Exception e) when (e is SocketException or ArgumentOutOfRangeException)
        {
            socket?.Dispose();
            return null;
        }
    }

    /// <summary>False when the message is too long, or the deposit is full or closed: nothing was put in.</summary>
    public bool TryPut(IBerMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        lock (_lock)
        {
            _writer.Reset();
            message.Write(_writer);
            return _writer.Length <= FrameOctetsMax
                && _socket?.Send(_writer.Written, SocketFlags.None, out _) == _writer.Length;
        }
    }

    /// <summary>
    /// Gives each frame that waits to <paramref name="take"/>. When it returns, all frames that were put in before the
    /// call have been given, by this thread or another.
    /// </summary>
    /// <returns>False when it held something else than whole frames, or one was not taken.</returns>
    public bool TryEmpty(Func<ReadOnlySpan<byte>, bool> take)
    {
        ArgumentNullException.ThrowIfNull(take);
        byte[] room = ArrayPool<byte>.Shared.Rent(OctetsMax);
        try
        {
            lock (_lock)
            {
                int octets = _socket?.Receive(room, SocketFlags.None, out _) ?? 0;
                return octets < OctetsMax && TryGive(room.AsSpan(0, octets), take);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(room);
        }
    }

    /// <summary>Closes this end; the other one can still take what was put in.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _socket?.Dispose();
            _socket = null;
        }
    }

    private static bool TryGive(ReadOnlySpan<byte> frames, Func<ReadOnlySpan<byte>, bool> take)
    {
        while (BerFrame.Measure(frames, out int octets, FrameOctetsMax) == BerError.None
            && octets > 0 && octets <= frames.Length && take(frames[..octets]))
        {
            frames = frames[octets..];
        }

        return frames.IsEmpty;
    }
}
