using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>
/// A socket of the simulated network. No constructor runs, so it has no handle, and a call that is not redirected
/// cannot reach the real network.
/// </summary>
[SuppressMessage("Usage", "CA2215", Justification = "The base class is not initialized.")]
[SuppressMessage("Usage", "CA1816", Justification = "The base class is not initialized.")]
internal sealed class ModelSocket() : Socket(default, default)
{
    private Channel<ConnectionEnd>? _backlog;
    private ConnectionEnd? _end;
    private ReadOnlyMemory<byte> _unread;

    /// <summary>The address of the listener, at both ends of a connection.</summary>
    public IPEndPoint? Address { get; private set; }

    public static ModelSocket Create()
    {
        ModelSocket socket = (ModelSocket)RuntimeHelpers.GetUninitializedObject(typeof(ModelSocket));
        GC.SuppressFinalize(socket);
        return socket;
    }

    public void TakePort() => Address = new IPEndPoint(IPAddress.Loopback, Switchboard.Instance.Bind());

    public void StartListening()
    {
        _backlog = Channel.CreateUnbounded<ConnectionEnd>();
        Switchboard.Instance.Listen(Address!.Port, end => (_backlog.Writer.TryWrite(end) ? null : end)?.Dispose());
    }

    public async ValueTask<Socket> TakeConnectionAsync(CancellationToken cancel)
    {
        ModelSocket accepted = Create();
        (accepted._end, accepted.Address) = (await _backlog!.Reader.ReadAsync(cancel), Address);
        return accepted;
    }

    /// <summary>The file system is read-only, so no Unix socket exists.</summary>
    public async ValueTask DialAsync(EndPoint address, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        Address = address as IPEndPoint ?? throw new SocketException((int)SocketError.AddressNotAvailable);
        _end = await Switchboard.Instance.ConnectAsync(Address.Port, cancel);
    }

    public int Write(ReadOnlySpan<byte> bytes)
    {
        ObjectDisposedException.ThrowIf(_end!.IsClosed, this);
        if (!bytes.IsEmpty)
        {
            _end.Send(bytes.ToArray());
        }

        return bytes.Length;
    }

    public async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancel)
    {
        // An HTTP request that reaches a reused port counts as the end of the connection.
        _unread = _unread.IsEmpty ? await _end!.ReceiveAsync(cancel) as byte[] : _unread;
        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        _end?.Dispose();
        if (_backlog?.Writer.TryComplete() == true)
        {
            Switchboard.Instance.Unbind(Address!.Port);
            while (_backlog.Reader.TryRead(out ConnectionEnd? waiting))
            {
                waiting.Dispose();
            }
        }
    }
}
