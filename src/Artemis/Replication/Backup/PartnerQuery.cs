using Ccr.Artemis.Storage;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>Asks what the node in --backup does with the group, while this node does not run the program.</summary>
internal static class PartnerQuery
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Waits until that node has a checkpoint server for the group. False after the timeout.</summary>
    internal static async Task<bool> AwaitServingAsync(CheckpointServerOptions options, TimeSpan timeout)
    {
        using CancellationTokenSource limit = new(timeout, options.Time);
        while (!limit.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(PollInterval, options.Time, limit.Token).ConfigureAwait(false);
                if ((await FindAsync(options, limit.Token).ConfigureAwait(false)).Kind != BackupServer.Kind)
                {
                    return true;
                }
            }
            catch (Exception e) when (e is IOException or CcrRefusedException or OperationCanceledException)
            {
                // Between its two roles, the node has no such Server.
            }
        }

        return false;
    }

    /// <summary>Whether that node runs the program or has a checkpoint of it. Waits until it responds.</summary>
    internal static Task<bool> HasProgramAsync(
        CheckpointServerOptions options, ILogger notices, CancellationToken cancellation)
    {
        bool hasTold = false;
        return Poll.RetryAsync(AskOnceAsync, Retries, PollInterval * 5, options.Time, cancellation);

        async Task<bool> AskOnceAsync()
        {
            using Deadline limit = new(BackupLimits.ConnectTimeout, options.Time, cancellation);
            Place place = await FindAsync(options, limit.Token).ConfigureAwait(false);
            return place.Kind != BackupServer.Kind
                || !StatusOf(await AskAsync(options, place, limit.Token).ConfigureAwait(false))
                    .Has(StatusProblem.NoCheckpoint);
        }

        bool Retries(Exception e)
        {
            if (e is not (IOException or CcrRefusedException or OperationCanceledException))
            {
                return false;
            }

            cancellation.ThrowIfCancellationRequested();
            if (!hasTold)
            {
                hasTold = true;
                notices.Tell(
                    $"Waiting for {options.Settings.Backup}, which may have checkpoints of this group. Repeat "
                    + $"this 'artemis up' there, with the same --backup. {e.Message}");
            }

            return true;
        }
    }

    /// <summary>The backup's newest checkpoint. Null if it does not respond in time.</summary>
    internal static async Task<long?> NewestAsync(
        CheckpointServerOptions options, TimeSpan timeout, CancellationToken cancellation)
    {
        using Deadline late = new(timeout, options.Time, cancellation);
        long? newest = null;
        await Poll.UntilAsync(
            async () => late.Token.IsCancellationRequested || await TryAskAsync().ConfigureAwait(false),
            PollInterval, options.Time, cancellation).ConfigureAwait(false);
        return newest;

        async Task<bool> TryAskAsync()
        {
            try
            {
                Place place = await FindAsync(options, late.Token).ConfigureAwait(false);
                if (place.Kind == BackupServer.Kind)
                {
                    newest = (await AskAsync(options, place, late.Token).ConfigureAwait(false)).Checkpoint;
                }

                return true;
            }
            catch (Exception e) when (e is IOException or CcrRefusedException or OperationCanceledException)
            {
                return false;
            }
        }
    }

    private static Task<Place> FindAsync(CheckpointServerOptions options, CancellationToken cancellation) =>
        ServerAddress.FindAsync(options.LocationSocket!, options.BackupName!, cancellation);

    private static GroupStatus StatusOf(BackupRunning response) =>
        GroupStatus.Parse(response.Status.GetValueOrDefault().Span) ?? throw NoStatus();

    private static IOException NoStatus() => new("It has not sent its status.");

    private static async Task<BackupRunning> AskAsync(
        CheckpointServerOptions options, Place place, CancellationToken cancellation)
    {
        Response response = new();
        FramedConnection connection =
            await ServerDialer.DialAsync(options, place, response, cancellation).ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            connection.Send<BackupMessage>(new BackupRunning { Status = ReadOnlyMemory<byte>.Empty });
            connection.Flush();
            return await response.Status.Task.WaitAsync(cancellation).ConfigureAwait(false) ?? throw NoStatus();
        }
    }

    private sealed class Response : IFrameSink
    {
        internal TaskCompletionSource<BackupRunning?> Status { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame) =>
            Status.TrySetResult(BackupMessage.Decode(frame, out _) as BackupRunning);

        public void OnClosed(FramedConnection connection, string reason) => Status.TrySetResult(null);
    }
}
