using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files.Service;

/// <summary>
/// Takes the requests of Clients. Those of one connection are served side by side: one that waits for a lock holds up
/// no other.
/// </summary>
internal sealed class FilesSink(FileStore store, SocketAccess access, ILogger log) : IFrameSink
{
    /// <inheritdoc/>
    public void OnOpened(FramedConnection connection) =>
        connection.Tag = new Served(access.Objection(connection, Rights.Begin), new PacedSender(connection));

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        if (FilesMessage.Decode(frame, out BerStatus status) is not FilesRequest request)
        {
            connection.Close(
                $"The peer sent an invalid request to a file Server ({status.Error} at byte {status.Position}).");
            return;
        }

        Served served = (Served)connection.Tag!;
        if (served.NotPermitted is { } refusal)
        {
            connection.Send<FilesMessage>(new FilesRefused(request.Reference, refusal));
            return;
        }

        if (served.Enter() > FileLimits.RequestsPerConnectionMax)
        {
            served.Leave();
            connection.Send<FilesMessage>(store.Refuse(request, new Refusal(
                RefusalCode.RetryLater,
                $"{FileLimits.RequestsPerConnectionMax} requests of this connection are in progress, which is the "
                + "limit: retry later.")));
            return;
        }

        ValueTask serving = ServeAsync(connection, served, request);
        if (!serving.IsCompletedSuccessfully)
        {
            _ = FlushAfterAsync(connection, serving);
        }

        connection.PauseUntil(connection.Backlog);
    }

    /// <inheritdoc/>
    public void OnBatchEnd(FramedConnection connection) => connection.Flush();

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
        // The branches of its actions belong to the manager, not to this connection: nothing ends with it.
    }

    private async ValueTask ServeAsync(FramedConnection connection, Served served, FilesRequest request)
    {
        try
        {
            FilesMessage answer = await store.ServeAsync(request).ConfigureAwait(false);
            await served.Sender.SendAsync(answer, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // A request without an answer would hold up its action for good: the end of the connection is one.
            connection.Close("Internal error while a request was served: see the file Server's log.");
            log.FileRequestFailed($"{connection.Description}: a request for '{request.Path}' failed: {failure}");
        }
        finally
        {
            served.Leave();
        }
    }

    private static async Task FlushAfterAsync(FramedConnection connection, ValueTask serving)
    {
        await serving.ConfigureAwait(false);
        connection.Flush();
    }

    /// <summary>Whether a connection is served, and how many of its requests are.</summary>
    private sealed class Served(Refusal? notPermitted, PacedSender sender)
    {
        private int _count;

        internal Refusal? NotPermitted { get; } = notPermitted;

        internal PacedSender Sender { get; } = sender;

        internal int Enter() => Interlocked.Increment(ref _count);

        internal void Leave() => Interlocked.Decrement(ref _count);
    }
}
