namespace Ccr.Sidecar;

/// <summary>
/// A stream with at most one read and one write under way, for a loop that waits for several streams at once. A failure
/// counts as the stream's end.
/// </summary>
internal sealed class Wire(Stream stream)
{
    private const int FirstBytes = 2_048;

    private byte[] _buffer = new byte[FirstBytes];
    private int _start, _end;
    private Task<int>? _reading;
    private Task? _writing;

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
    /// <param name="needsMore">True if the input is only a part of a message, which may be larger than a chunk.</param>
    public void BeginRead(bool needsMore)
    {
        int count = _end - _start;
        if (_reading is not null || HasEnded || (count >= MessageBuffer.ChunkBytes && !needsMore))
        {
            return;
        }

        // The buffer grows only with the bytes that have arrived, and not with a length that a message claims.
        bool grows = count == _buffer.Length || (_end == _buffer.Length && _end < MessageBuffer.ChunkBytes);
        byte[] buffer = grows ? new byte[2 * _buffer.Length]
            : _buffer.Length > MessageBuffer.ChunkBytes && count < FirstBytes ? new byte[MessageBuffer.ChunkBytes]
            : _buffer;
        if (buffer != _buffer || _start > 0)
        {
            Input.CopyTo(buffer);
        }

        (_buffer, _start, _end) = (buffer, 0, count);
        _reading = ReadAsync(buffer.AsMemory(count));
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

    private async Task<int> ReadAsync(Memory<byte> into) => await stream.ReadAsync(into);

    private async Task WriteAsync(ReadOnlyMemory<byte> bytes) => await stream.WriteAsync(bytes);

    private bool Succeeded(Task ended)
    {
        Failure ??= ended.Exception?.InnerException;
        return ended.IsCompletedSuccessfully;
    }
}
