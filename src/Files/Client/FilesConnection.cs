using Ccr.Client;
using Ccr.Common.Transport;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Resources.Files.Client;

/// <summary>One connection to a file Server, shared by all actions of a Client; answers find their requests.</summary>
internal sealed class FilesConnection : IFrameSink, IAsyncDisposable
{
    private static readonly TimeSpan QuestionTimeout = TimeSpan.FromSeconds(2);

    private readonly PendingRequests<FilesMessage> _pending = new(static reason => new IOException(reason));
    private readonly FramedConnection _connection;
    private readonly PacedSender _sender;

    private FilesConnection(Carrier carrier)
    {
        _connection = FramedConnection.Start(carrier, this);
        _sender = new PacedSender(_connection);
    }

    /// <summary>True once nothing can be asked over it any more.</summary>
    internal bool IsClosed => _connection.IsClosed;

    /// <exception cref="IOException">Nobody answered there in time; nothing was sent.</exception>
    internal static async Task<FilesConnection> OpenAsync(
        string address, NodeName node, TlsFolder tls, CancellationToken cancellation)
    {
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        late.CancelAfter(ClientLimits.ConnectTimeout);
        try
        {
            bool isOwnNode = address.StartsWith("unix:", StringComparison.Ordinal);
            NodeCredentials? own = isOwnNode ? null : NodeCredentials.OfApplication(tls);
            return new FilesConnection(
                await FrameDialer.ConnectToNodeAsync(address, node, own, late.Token).ConfigureAwait(false));
        }
        catch (OperationCanceledException e) when (cancellation.IsCancellationRequested)
        {
            throw new IOException($"The connection to the file Server at {address} is no longer needed.", e);
        }
        catch (OperationCanceledException e)
        {
            throw new IOException(
                $"The file Server at {address} did not accept the connection within "
                + $"{ClientLimits.ConnectTimeout.TotalSeconds} s.", e);
        }
    }

    /// <summary>Sends a request and waits for its answer.</summary>
    /// <exception cref="IOException">The connection broke: what the request did is unknown.</exception>
    internal async Task<FilesMessage> AskAsync(FilesRequest request, CancellationToken cancellation)
    {
        request = request with { Reference = _pending.NextReference() };
        TaskCompletionSource<FilesMessage> answer = _pending.Add(request.Reference);
        try
        {
            await _sender.SendAsync(request, cancellation).ConfigureAwait(false);
            _connection.Flush();
            return await answer.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _pending.Remove(request.Reference);
        }
    }

    /// <summary>Sends a request that a file Server answers at once. Null if any answer came, even a refusal.</summary>
    internal async Task<string?> WhyNoAnswerAsync(FilesRequest question, CancellationToken cancellation)
    {
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        late.CancelAfter(QuestionTimeout);
        try
        {
            await AskAsync(question, late.Token).ConfigureAwait(false);
            return null;
        }
        catch (Exception none) when (none is IOException or OperationCanceledException)
        {
            return none is IOException
                ? $"It was asked for a file, and the connection ended: {none.Message}"
                : $"It was asked for a file, and did not answer within {QuestionTimeout.TotalSeconds} s.";
        }
    }

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        FilesMessage? message = FilesMessage.Decode(frame, out BerStatus status);
        long? reference = message switch
        {
            FilesReply reply => reply.Reference,
            FilesRefused refused => refused.Reference,
            _ => null,
        };
        if (reference is null)
        {
            connection.Close($"The file Server sent an invalid answer ({status.Error} at byte {status.Position}).");
        }
        else
        {
            _pending.TryAnswer(reference.Value, message!);
        }
    }

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason) => _pending.Close(reason);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _connection.DisposeAsync();
}
