using System.Net.Sockets;

namespace Ccr.Transport;

/// <summary>
/// What lies below TLS. While the two ends greet each other it is the socket; afterwards what is written is gathered
/// here, so that encrypting never waits, and <see cref="TlsCarrier"/> sends it as the kernel takes it.
/// </summary>
internal sealed class CipherStream(Socket socket) : Stream
{
    private readonly Lock _lock = new();
    private readonly ReceiveBuffer _gathered = new(TransportLimits.ReceiveBufferOctets);
    private bool _gathers;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        socket.ReceiveAsync(buffer, SocketFlags.None, cancellationToken);

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Volatile.Read(ref _gathers))
        {
            Write(buffer.Span);
            return;
        }

        while (!buffer.IsEmpty)
        {
            int sent = await socket.SendAsync(buffer, SocketFlags.None, cancellationToken).ConfigureAwait(false);
            buffer = buffer[sent..];
        }
    }

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public override void Flush()
    {
        // Nothing waits here for a flush: TlsCarrier sends.
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_lock)
        {
            _gathered.Append(buffer);
        }
    }

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>The greeting is over: from now on what is written is gathered.</summary>
    internal void Gather() => Volatile.Write(ref _gathers, true);

    /// <summary>Sends what was gathered, as far as there is room now; WouldBlock: some of it waits.</summary>
    internal SocketError TrySendGathered()
    {
        lock (_lock)
        {
            while (!_gathered.Pending.IsEmpty)
            {
                int sent = socket.Send(_gathered.Pending, SocketFlags.None, out SocketError error);
                if (error != SocketError.Success)
                {
                    return error;
                }

                _gathered.Consume(sent);
            }

            return SocketError.Success;
        }
    }

    /// <summary>Sends all that was gathered, as soon as there is room.</summary>
    /// <exception cref="SocketException">The connection is broken.</exception>
    internal async ValueTask SendGatheredAsync()
    {
        byte[] waiting;
        lock (_lock)
        {
            waiting = _gathered.Pending.ToArray();
            _gathered.Consume(waiting.Length);
        }

        for (int sent = 0; sent < waiting.Length;)
        {
            sent += await socket.SendAsync(waiting.AsMemory(sent), SocketFlags.None).ConfigureAwait(false);
        }
    }
}
