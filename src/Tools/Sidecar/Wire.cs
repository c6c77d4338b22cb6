using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;

namespace Ccr.Sidecar;

/// <summary>
/// A stream with at most one read and one write under way, for a loop that waits for several streams at once. A failure
/// counts as the stream's end.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer has nothing to dispose of.")]
internal sealed class Wire(Stream stream)
{
    private const int FirstBytes = 2_048;

    private byte[] _buffer = new byte[FirstBytes];
    private int _start, _end;
    private Task<int>? _reading;
    private Task? _writing;
    private CancellationTokenSource? _interrupt = stream is NetworkStream ? new() : null;

    public ReadOnlySpan<byte> Input => _buffer.AsSpan(_start.._end);

    public bool HasEnded { get; private set; }

    public Exception? Failure { get; private set; }

    /// <summary>The read under way, or null.</summary>
    public Task? Reading => _reading;

    /// <summary>The write under way, or null.</summary>
    public Task? Writing => _writing;

    public void Consume(int count) => _start += count;

    /// <summary>Takes the results of a read and a write that have ended. Returns true if there was one.</summary>
    public bool Collect()
    {
        bool hasRead = _reading is { IsCompleted: true }, hasWritten = _writing is { IsCompleted: true };
        if (hasRead)
        {
            int count = Succeeded(_reading!) ? _reading!.Result : 0;
            (_end, _reading) = (_end + count, null);
            HasEnded |= count == 0;
        }

        if (hasWritten)
        {
            HasEnded |= !Succeeded(_writing!);
            _writing = null;
        }

        return hasRead || hasWritten;
    }

    /// <summary>Begins a read, unless one is under way, or a chunk of input is still unused.</summary>
    /// <param name="neededBytes">The size of a message that is needed whole. It may be larger than a chunk.</param>
    public void BeginRead(int neededBytes = 0)
    {
        (int count, int limit) = (_end - _start, Math.Max(neededBytes, MessageBuffer.ChunkBytes));
        if (_reading is not null || HasEnded || count >= limit)
        {
            return;
        }

        // The buffer grows only with the bytes that have arrived, and not with a length that a message claims.
        bool grows = count == _buffer.Length || (_end == _buffer.Length && _end < MessageBuffer.ChunkBytes);
        byte[] buffer = grows ? new byte[Math.Min(2 * _buffer.Length, limit)]
            : _buffer.Length > MessageBuffer.ChunkBytes && count < FirstBytes ? new byte[MessageBuffer.ChunkBytes]
            : _buffer;
        if (buffer != _buffer || _start > 0)
        {
            Input.CopyTo(buffer);
        }

        (_buffer, _start, _end) = (buffer, 0, count);
        _reading = ReadAsync(buffer.AsMemory(count));
    }

    /// <summary>Takes what has arrived at a socket, up to a chunk, and waits for nothing more.</summary>
    public async Task DrainAsync()
    {
        if (_reading is { IsCompleted: false })
        {
            // The read may have taken bytes from the socket, and not have returned them yet.
            await _interrupt!.CancelAsync();
            await ((Task)_reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            (_reading, _interrupt) = (_reading.IsCanceled ? null : _reading, new());
        }

        for (Collect(); !HasEnded && Input.Length < MessageBuffer.ChunkBytes && ((NetworkStream)stream).DataAvailable;)
        {
            BeginRead();
            await ((Task)_reading!).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Collect();
        }
    }

    /// <summary>Begins to write the messages, unless a write is under way. Returns true if it has taken them.</summary>
    public bool BeginWrite(MessageBuffer messages)
    {
        if (_writing is not null || messages.Count == 0)
        {
            return false;
        }

        ReadOnlyMemory<byte> bytes = messages.Take();
        _writing = Failure is null ? WriteAsync(bytes) : null;
        return true;
    }

    /// <summary>Writes the messages, and waits for that.</summary>
    public async Task FlushAsync(MessageBuffer messages, CancellationToken cancellation)
    {
        while (BeginWrite(messages) || _writing is not null)
        {
            await (_writing ?? Task.CompletedTask).WaitAsync(cancellation);
            Collect();
        }
    }

    private async Task<int> ReadAsync(Memory<byte> into) =>
        await stream.ReadAsync(into, _interrupt?.Token ?? default);

    private async Task WriteAsync(ReadOnlyMemory<byte> bytes) => await stream.WriteAsync(bytes);

    private bool Succeeded(Task ended)
    {
        Failure ??= ended.Exception?.InnerException;
        return ended.IsCompletedSuccessfully;
    }
}
