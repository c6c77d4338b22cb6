using System.Net;

namespace Ccr.Http;

/// <summary>
/// Wraps a response body to detect truncation. If the body is cut short, the caller does not know what the service did.
/// </summary>
internal sealed class WatchedContent : HttpContent
{
    private readonly HttpContent _body;
    private readonly ServiceRequest _request;

    public WatchedContent(HttpContent body, ServiceRequest request)
    {
        (_body, _request) = (body, request);
        foreach ((string name, var values) in body.Headers.NonValidated)
        {
            Headers.TryAddWithoutValidation(name, values);
        }
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        try
        {
            await _body.CopyToAsync(stream, context, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _request.CutShort(e);
            throw;
        }
    }

    protected override void SerializeToStream(
        Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
        CreateContentReadStream(cancellationToken).CopyTo(stream);

    protected override Stream CreateContentReadStream(CancellationToken cancellationToken) =>
        new WatchedStream(_body.ReadAsStream(cancellationToken), _request);

    protected override async Task<Stream> CreateContentReadStreamAsync() =>
        new WatchedStream(await _body.ReadAsStreamAsync().ConfigureAwait(false), _request);

    protected override bool TryComputeLength(out long length)
    {
        length = _body.Headers.ContentLength ?? 0;
        return _body.Headers.ContentLength is not null;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _body.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>Reports only a broken connection, because a caller may stop reading a stream at any time.</summary>
    private sealed class WatchedStream(Stream body, ServiceRequest request) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override int Read(byte[] buffer, int offset, int count)
        {
            try
            {
                return body.Read(buffer, offset, count);
            }
            catch (IOException e)
            {
                request.CutShort(e);
                throw;
            }
        }

        public override Task<int> ReadAsync(
            byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                return await body.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            }
            catch (IOException e)
            {
                request.CutShort(e);
                throw;
            }
        }

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                body.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
