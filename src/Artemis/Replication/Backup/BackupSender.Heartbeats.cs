using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <content>Heartbeats, and what the two nodes learn of each other from them.</content>
internal sealed partial class BackupSender
{
    private volatile Confirmed? _confirmed;

    /// <summary>This node's findings, which heartbeats carry to the backup.</summary>
    internal Func<byte[]?>? OwnStatus { get; set; }

    /// <summary>The last checkpoint that the backup must have, or null. It must not wait for the disk.</summary>
    internal Func<long?>? Released { get; init; }

    /// <summary>It does not count as a heartbeat.</summary>
    private BackupRunning Query => new() { Status = ReadOnlyMemory<byte>.Empty, Checkpoint = Released?.Invoke() };

    /// <summary>Only the present connection counts: the backup may have another disk on the next.</summary>
    internal bool HasConfirmed(long checkpoint) =>
        _confirmed is { On.IsClosed: false } known && known.Checkpoint >= checkpoint;

    /// <summary>Sends heartbeats while the program runs, until it is cancelled.</summary>
    /// <param name="runs">Whether it does.</param>
    /// <param name="isWhole">Whether all its parts do. If not, the backup is only kept in touch with.</param>
    /// <param name="givesWay">If so, the backup is only asked for its status, so that it takes over.</param>
    /// <param name="clients">Told at once when they change; null: the backup need not know them.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task SendHeartbeatsAsync(
        Func<bool> runs, Func<bool> isWhole, Func<bool> givesWay, ClientEndpoints? clients,
        CancellationToken cancellation)
    {
        TimeSpan every = options.Settings is { Witness: null, Doors.Count: 0 }
            ? BackupLimits.HeartbeatInterval
            : BackupLimits.FastHeartbeatInterval;
        FramedConnection? knows = null;
        byte[]? sent = null;
        long askedAt = options.Time.GetTimestamp();
        try
        {
            while (true)
            {
                await (clients?.Changed.WaitAsync(every, options.Time, cancellation)
                    ?? Task.Delay(every, options.Time, cancellation)).ConfigureAwait(false);
                if (runs())
                {
                    await TryTellAsync(
                        givesWay() ? _ => [Query] : isWhole() ? Running : _ => [], BackupLimits.ConnectTimeout,
                        cancellation).ConfigureAwait(false);
                }

                if (Open is null)
                {
                    await Task.Delay(BackupLimits.FastHeartbeatInterval, options.Time, cancellation)
                        .ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The server ends.
        }

        IEnumerable<BackupMessage> Running(FramedConnection connection)
        {
            IReadOnlyList<BackupCallers> changes = clients?.Changes(anew: knows != connection) ?? [];
            knows = connection;
            List<BackupRunning> messages = [.. changes.Select(some => new BackupRunning { Callers = some })];
            if (OwnStatus?.Invoke() is { } status && status != sent) // each evaluation makes a new array
            {
                messages.Add(new BackupRunning { Status = sent = status, Checkpoint = Released?.Invoke() });
                askedAt = options.Time.GetTimestamp();
            }
            else if (sent is not null && options.Time.GetElapsedTime(askedAt) > 2 * StatusPublisher.Interval)
            {
                messages.AddRange(new BackupRunning(), Query); // the evaluation may wait for a hanging disk
                askedAt = options.Time.GetTimestamp();
            }

            return messages.DefaultIfEmpty(new BackupRunning());
        }
    }

    /// <summary>Sends messages to the backup, if it is reachable.</summary>
    private async Task TryTellAsync(
        Func<FramedConnection, IEnumerable<BackupMessage>> messages, TimeSpan within, CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(within, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            FramedConnection connection = await ConnectAsync(limit.Token).ConfigureAwait(false);
            foreach (BackupMessage message in messages(connection))
            {
                connection.Send(message);
            }

            connection.Flush();
        }
        catch (Exception e) when (e is IOException or CcrRefusedException
            || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            // It is not there: the next checkpoint says so.
        }
    }

    private void Confirm(FramedConnection connection, long checkpoint)
    {
        if (_confirmed is not { } known || known.On != connection || known.Checkpoint < checkpoint)
        {
            _confirmed = new Confirmed(connection, checkpoint);
        }
    }

    private sealed record Confirmed(FramedConnection On, long Checkpoint);
}
