using Ccr.Common.Transport;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Ccrctl.Nodes;

/// <summary>Decodes one frame of a connection; null where it is none of its messages.</summary>
internal delegate TMessage? FrameDecoder<TMessage>(ReadOnlySpan<byte> frame, out BerStatus status)
    where TMessage : class;

/// <summary>A connection on which each request carries a number and each answer repeats it.</summary>
internal sealed class RequestConnection<TMessage> : IFrameSink, IAsyncDisposable
    where TMessage : class, IBerMessage
{
    /// <summary>The number under which a message without one is waited for, such as the answer to Hello.</summary>
    public const long Unnumbered = 0;

    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    private readonly FrameDecoder<TMessage> _decode;
    private readonly string _who;
    private readonly PendingRequests<TMessage> _pending;
    private FramedConnection? _connection;
    private string? _farewell;

    private RequestConnection(FrameDecoder<TMessage> decode, string who)
    {
        _decode = decode;
        _who = who;
        _pending = new(Lost);
    }

    /// <exception cref="CommandFailedException">Nobody answers there.</exception>
    public static async Task<RequestConnection<TMessage>> OpenAsync(
        string socketPath, string who, FrameDecoder<TMessage> decode, CancellationToken cancellation)
    {
        RequestConnection<TMessage> requests = new(decode, who);
        try
        {
            Carrier carrier = await FrameDialer.ConnectToServiceAsync(socketPath, cancellation).ConfigureAwait(false);
            requests._connection = FramedConnection.Start(carrier, requests);
            return requests;
        }
        catch (IOException failure)
        {
            throw new CommandFailedException(ExitCodes.Unreachable, failure.Message, failure);
        }
    }

    /// <summary>A number that no request of this connection had.</summary>
    public long NextReference() => _pending.NextReference();

    /// <summary>Sends a request and waits for the answer with its number.</summary>
    public async Task<TMessage> AskAsync(long reference, TMessage request, CancellationToken cancellation)
    {
        TaskCompletionSource<TMessage> answer = _pending.Add(reference);
        _connection!.Send(request);
        _connection.Flush();
        try
        {
            return await answer.Task.WaitAsync(AnswerLimit, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException late)
        {
            throw new CommandFailedException(
                ExitCodes.Unreachable,
                $"{_who} accepted the request and did not answer in {AnswerLimit.TotalSeconds} s.",
                late);
        }
        finally
        {
            _pending.Remove(reference);
        }
    }

    void IFrameSink.OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        TMessage? message = _decode(frame, out BerStatus status);
        if (message is null)
        {
            connection.Close($"{_who} sent an invalid message: {status.Error} at byte {status.Position}.");
            return;
        }

        long reference = message is IReferenceMessage numbered ? numbered.Reference : Unnumbered;
        if (!_pending.TryAnswer(reference, message) && message is RequestRefused { Reference: Unnumbered } unasked)
        {
            _farewell = unasked.Refusal.Text; // the connection is closed next, and this says why
        }
    }

    void IFrameSink.OnClosed(FramedConnection connection, string reason) => _pending.Close(_farewell ?? reason);

    public async ValueTask DisposeAsync()
    {
        if (_connection is not null)
        {
            await _connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    private CommandFailedException Lost(string reason) =>
        new(ExitCodes.Unreachable, $"The connection to {_who} ended before it answered. {reason}");
}
