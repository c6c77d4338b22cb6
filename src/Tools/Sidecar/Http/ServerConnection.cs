namespace Ccr.Sidecar;

/// <summary>
/// The bytes of an HTTP/1 connection below HttpClient, which has two habits that a proxy must not have. It repeats a
/// request if the connection closes before the response, although the server may have executed it. And it sends the
/// whole request before it reads, so it loses an early response, or waits for a server that waits for it.
/// </summary>
/// <param name="inner">The connection.</param>
/// <param name="stall">How long a server that has begun to respond may leave the request unread.</param>
internal sealed class ServerConnection(Stream inner, TimeSpan stall) : Stream
{
    public const string Closed = "The server has closed the connection without a response.";

    private static readonly AsyncLocal<Request?> Current = new();

    /// <summary>Its holder may read the connection, and use the fields of the early bytes.</summary>
    private readonly SemaphoreSlim _reader = new(1, 1);
    private readonly Queue<byte[]> _early = [];
    private readonly MemoryBudget.Share _share = MemoryBudget.OfProcess.NewShare();
    private int _earlyOffset;
    private volatile bool _hasResponse, _isCut, _isOverfull, _isDisposed;
    private volatile IOException? _failure;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>All that the calling async method writes from now on is one request.</summary>
    public static void BeginRequest() => Current.Value = new();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await _reader.WaitAsync(cancellationToken);
        try
        {
            return _early.Count > 0 ? TakeEarly(buffer.Span)
                : _failure is { } failure ? throw failure
                : await ReceiveAsync(buffer, cancellationToken);
        }
        finally
        {
            _reader.Release();
        }
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Current.Value is not { } request)
        {
            await inner.WriteAsync(buffer, cancellationToken); // a WebSocket
            return;
        }

        if (request.Connection is null)
        {
            (request.Connection, _hasResponse) = (this, false);
        }

        if (request.Connection != this)
        {
            throw new IOException(Closed);
        }

        Task write = _isCut ? Task.CompletedTask : SendAsync(buffer, cancellationToken);
        await (write.IsCompleted ? Task.CompletedTask : ReadDuringAsync(write, cancellationToken));
        if (!write.IsCompletedSuccessfully)
        {
            // The server takes no more. If it has responded, the rest of the request is dropped.
            await ReadEarlyAsync(cancellationToken);
            _isCut = _hasResponse && !_isOverfull;
            await (_isCut ? Task.CompletedTask : _failure is { } failure ? Task.FromException(failure) : write);
        }
    }

    public override Task FlushAsync(CancellationToken cancellationToken) =>
        _isCut ? Task.CompletedTask : inner.FlushAsync(cancellationToken);

    public override void Flush() => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        inner.Dispose();
        lock (_share)
        {
            _isDisposed = true;
            _share.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task SendAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellation) =>
        await inner.WriteAsync(buffer, cancellation);

    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        int count = await inner.ReadAsync(buffer, cancellation);
        if (count > 0)
        {
            _hasResponse = true;
        }

        return count;
    }

    private async Task ReadDuringAsync(Task write, CancellationToken cancellation)
    {
        using CancellationTokenSource written = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task reading = ReadEarlyAsync(written.Token);
        while (!write.IsCompleted)
        {
            await write.WaitAsync(stall, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!write.IsCompleted && _hasResponse)
            {
                Close($"The server has begun to respond, and has not read the request for {stall.TotalSeconds} s.");
            }
        }

        await written.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Keeps all that arrives, until the connection ends or the token is cancelled.</summary>
    private async Task ReadEarlyAsync(CancellationToken cancellation)
    {
        await _reader.WaitAsync(cancellation);
        try
        {
            byte[] buffer = new byte[16 << 10];
            while (_failure is null && await ReceiveAsync(buffer, cancellation) is > 0 and int count)
            {
                bool isTooLarge = _share.Bytes + count > SidecarLimits.BodyBytes + HeldBody.PieceBytes;
                if (isTooLarge || !TryAdd(count))
                {
                    _isOverfull = true;
                    Close(isTooLarge
                        ? $"A response may have {SidecarLimits.BodyBytes >> 20} MiB before its request is read."
                        : _share.Budget.WhyRejected("a response that comes before its request is read"));
                    return;
                }

                _early.Enqueue(buffer[..count]);
            }
        }
        catch (IOException e)
        {
            _failure ??= e;
        }
        finally
        {
            _reader.Release();
        }
    }

    private int TakeEarly(Span<byte> into)
    {
        byte[] first = _early.Peek();
        int count = Math.Min(into.Length, first.Length - _earlyOffset);
        first.AsSpan(_earlyOffset, count).CopyTo(into);
        _earlyOffset = (_earlyOffset + count) % first.Length;
        if (count > 0 && _earlyOffset == 0)
        {
            TryAdd(-_early.Dequeue().Length);
        }

        return count;
    }

    private bool TryAdd(int bytes)
    {
        lock (_share)
        {
            return !_isDisposed && _share.TryResize(_share.Bytes + bytes);
        }
    }

    private void Close(string why)
    {
        _failure ??= new(why);
        inner.Dispose();
    }

    private sealed class Request
    {
        public ServerConnection? Connection { get; set; }
    }
}
