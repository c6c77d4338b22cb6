using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>Stands for SocketsHttpHandler, and throws its exceptions.</summary>
internal sealed class HttpSender(Func<Uri, int> portOf, TimeSpan connectTimeout) : HttpMessageHandler
{
    /// <summary>Returns null if the connection has ended in any way.</summary>
    public static async Task<object?> NextAsync(ConnectionEnd end, CancellationToken cancel = default)
    {
        try
        {
            return await end.ReceiveAsync(cancel);
        }
        catch (SocketException)
        {
            return null;
        }
    }

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        ConnectionEnd end = await ConnectAsync(request.RequestUri!, cancellationToken);
        try
        {
            end.Send(await EncodeAsync(request, cancellationToken));
            ResponseHead head = await NextAsync(end, cancellationToken) as ResponseHead
                ?? throw new HttpRequestException(HttpRequestError.ResponseEnded, "The request has failed.", Ended());
            HttpResponseMessage response = new((HttpStatusCode)head.Status)
            {
                Content = new StreamContent(new ReceivedBody(end)),
                RequestMessage = request,
            };
            foreach ((string name, var value) in head.Headers)
            {
                _ = response.Headers.TryAddWithoutValidation(name, value.ToArray())
                    || response.Content.Headers.TryAddWithoutValidation(name, value.ToArray());
            }

            return response;
        }
        catch
        {
            end.Dispose();
            throw;
        }
    }

    private static HttpIOException Ended() => new(HttpRequestError.ResponseEnded, "The response ended prematurely.");

    private static async Task<WebRequest> EncodeAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        HeaderDictionary headers = new() { ["Host"] = request.RequestUri!.Authority };
        foreach ((string name, var values) in request.Headers.NonValidated)
        {
            headers[name] = values.ToArray();
        }

        byte[] body = request.Content is null ? [] : await request.Content.ReadAsByteArrayAsync(cancel);
        return new WebRequest(request.Method.Method, request.RequestUri.AbsolutePath, headers, body);
    }

    private async Task<ConnectionEnd> ConnectAsync(Uri address, CancellationToken cancel)
    {
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        late.CancelAfter(connectTimeout);
        try
        {
            return await Switchboard.Instance.ConnectAsync(portOf(address), late.Token);
        }
        catch (SocketException e)
        {
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    private sealed class ReceivedBody(ConnectionEnd end) : BodyStream
    {
        private ReadOnlyMemory<byte> _unread;
        private bool _isComplete;

        public override bool CanRead => true;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            if (_unread.IsEmpty && !_isComplete)
            {
                _unread = (await NextAsync(end, cancellationToken) as Chunk ?? throw Ended()).Bytes;
                _isComplete = _unread.IsEmpty;
            }

            int count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            end.Dispose();
            base.Dispose(disposing);
        }
    }
}
