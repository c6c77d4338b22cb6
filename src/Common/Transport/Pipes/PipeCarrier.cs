using System.IO.Pipes;
using System.Net.Sockets;

namespace Ccr.Transport;

/// <summary>A named pipe of Windows as carrier, in the place of a Unix socket.</summary>
internal sealed class PipeCarrier : Carrier
{
    private readonly PipeStream _pipe;
    private readonly IReadOnlyList<int> _groups;
    private readonly CancellationTokenSource _closing = new();
    private Task _leaving = Task.CompletedTask;
    private int _closed;

    /// <param name="pipe">A connected pipe.</param>
    /// <param name="description">For people.</param>
    /// <param name="user">The user at the other end.</param>
    /// <param name="groups">That user's groups.</param>
    internal PipeCarrier(PipeStream pipe, string description, int user, IReadOnlyList<int> groups)
    {
        _pipe = pipe;
        _groups = groups;
        Description = description;
        PeerUserId = user;
    }

    /// <inheritdoc/>
    internal override int? PeerUserId { get; }

    /// <inheritdoc/>
    internal override IReadOnlyList<int> PeerGroupIds() => _groups;

    /// <inheritdoc/>
    internal override string Description { get; }

    /// <summary>A pipe does not say how much room there is: it is given a copy of all, which may leave later.</summary>
    internal override SocketError TrySend(ReadOnlySpan<byte> octets, out int sent)
    {
        sent = 0;
        if (_leaving.IsCompletedSuccessfully && !octets.IsEmpty)
        {
            _leaving = WriteAsync(octets.ToArray());
            sent = octets.Length;
        }

        return !_leaving.IsCompleted ? SocketError.WouldBlock
            : _leaving.IsCompletedSuccessfully ? SocketError.Success
            : SocketError.ConnectionReset;
    }

    /// <inheritdoc/>
    internal override async ValueTask<int> SendAsync(ReadOnlyMemory<byte> octets)
    {
        await _leaving.ConfigureAwait(false);
        if (!octets.IsEmpty) // to its reader, nothing would be the end
        {
            await WriteAsync(octets).ConfigureAwait(false);
        }

        return octets.Length;
    }

    /// <inheritdoc/>
    internal override async ValueTask<int> ReceiveAsync(Memory<byte> room)
    {
        try
        {
            return await _pipe.ReadAsync(room, _closing.Token).ConfigureAwait(false);
        }
        catch (IOException broken)
        {
            throw new SocketException((int)SocketError.ConnectionReset, broken.Message);
        }
    }

    /// <inheritdoc/>
    internal override void Close()
    {
        if (Interlocked.Exchange(ref _closed, 1) != 0)
        {
            return;
        }

        // What is under way still reaches a peer that reads; one that does not is not waited for.
        _closing.Cancel();
        _ = DisposePipeAsync();

        async Task DisposePipeAsync()
        {
            await _leaving.WaitAsync(TransportLimits.LastWordsMax)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _pipe.Dispose();
        }
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> octets)
    {
        try
        {
            await _pipe.WriteAsync(octets).ConfigureAwait(false);
        }
        catch (Exception broken) when (broken is IOException or OperationCanceledException
            or InvalidOperationException and not ObjectDisposedException)
        {
            throw new SocketException((int)SocketError.ConnectionReset, broken.Message);
        }
    }
}
