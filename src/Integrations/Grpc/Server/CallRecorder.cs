using Ccr.Http;
using Grpc.Core;

namespace Ccr.Grpc;

/// <summary>
/// Keeps what a call is answered while it goes to the caller. Messages are kept as octets: so their size is known, and
/// a handler may write one object again and again.
/// </summary>
internal sealed class CallRecorder<TResponse>(
    ServerCallContext call, IServerStreamWriter<TResponse> responses, Marshaller<TResponse>? marshaller)
    : IAnswerRecorder, IServerStreamWriter<TResponse>
{
    private const int OctetsOfAnObject = 32;

    private readonly int _trailersOfOthers = call.ResponseTrailers.Count;
    private List<byte[]>? _messages = marshaller is null ? null : [];
    private Metadata? _headers;
    private int _octets;

    /// <inheritdoc/>
    public IKeptAnswer? Kept { get; private set; }

    /// <summary>Without the credentials: a channel fetches them anew for each attempt of one call.</summary>
    public string Target => call.Method;

    /// <summary>The answer, where the handler gave it by throwing.</summary>
    public RpcException? Thrown { get; set; }

    /// <inheritdoc/>
    public WriteOptions? WriteOptions
    {
        get => responses.WriteOptions;
        set => responses.WriteOptions = value;
    }

    public Task WriteHeadersAsync(Metadata headers)
    {
        _headers = [.. headers];
        return call.WriteResponseHeadersAsync(headers);
    }

    /// <inheritdoc/>
    public Task WriteAsync(TResponse message) => WriteAsync(message, CancellationToken.None);

    /// <inheritdoc/>
    public Task WriteAsync(TResponse message, CancellationToken cancellationToken)
    {
        if (_messages is not null)
        {
            byte[] octets = marshaller!.ToOctets(message);
            _messages.Add(octets);
            _octets += OctetsOfAnObject + octets.Length;
            _messages = _octets <= AnswerSpace.AnswerOctetsMax ? _messages : null;
        }

        return responses.WriteAsync(message, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task RecordAsync(Func<Task> work)
    {
        await work().ConfigureAwait(false);

        // A handler whose caller has gone may return half-way, without a failure: that is no answer to give again.
        if (_messages is not null && !call.CancellationToken.IsCancellationRequested)
        {
            Metadata trailers = [.. call.ResponseTrailers.Skip(_trailersOfOthers), .. Thrown?.Trailers ?? []];
            Status status = Thrown?.Status ?? call.Status;
            int octets = _octets + OctetsOf(_headers ?? []) + OctetsOf(trailers) + (2 * (status.Detail?.Length ?? 0));
            Kept = new KeptCall(_headers, _messages, status, trailers, octets);
        }
    }

    /// <inheritdoc/>
    public async Task GiveAsync(IKeptAnswer answer, CancellationToken cancellation)
    {
        KeptCall kept = (KeptCall)answer;
        if (kept.Headers is { } headers)
        {
            await call.WriteResponseHeadersAsync(headers).ConfigureAwait(false);
        }

        foreach (byte[] message in kept.Messages)
        {
            // Another interceptor's writer may refuse a token.
            await responses.WriteAsync(marshaller!.FromOctets(message), CancellationToken.None).ConfigureAwait(false);
        }

        foreach (Metadata.Entry trailer in kept.Trailers)
        {
            call.ResponseTrailers.Add(trailer);
        }

        call.Status = kept.Status;
        Thrown = kept.Status.StatusCode == StatusCode.OK ? null : new RpcException(kept.Status);
    }

    private static int OctetsOf(Metadata metadata) =>
        metadata.Sum(static one => (4 * OctetsOfAnObject) + (2 * (one.Key.Length + one.ValueBytes.Length)));

    private sealed record KeptCall(
        Metadata? Headers, List<byte[]> Messages, Status Status, Metadata Trailers, int Octets) : IKeptAnswer;
}
