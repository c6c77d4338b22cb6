using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <content>The primary's side of direct commits (ADR 38).</content>
internal sealed partial class BackupSender
{
    private const int ReservedNumbers = 4096;

    private volatile FramedConnection? _agreedOn;
    private Sent _sent = new(null, [], []);
    private (long Checkpoint, long Segment) _reserved;

    /// <summary>An agreement holds for one pairing and one connection: the next may reach another release.</summary>
    internal bool HasAgreed(BackupPairing? pairing) => _agreedOn is { IsClosed: false } && pairing == _sent.Pairing;

    /// <summary>The next checkpoint needs an offer.</summary>
    internal void EndAgreement() => _agreedOn = null;

    /// <summary>Sends a checkpoint before it returns, and completes when the backup has committed it.</summary>
    /// <exception cref="CheckpointFailedException">Whether it has is unknown.</exception>
    internal async Task CommitAsync(StoredCheckpoint taken, CancellationToken cancellation)
    {
        try
        {
            SegmentFile[] files = store.HoldSegments(taken.Number)
                ?? throw new CheckpointFailedException("A local segment that the checkpoint needs is damaged.");
            SegmentName[] segments = Array.ConvertAll(files, file => file.ToName());
            Reserve(taken.Number, segments[^1].Number);
            byte[] launch = ReadLaunchRecord();
            BackupCommit commit = new(
                taken.Number, JournalCodec.ToBytes(taken), launch.AsSpan().SequenceEqual(_sent.Launch) ? null : launch,
                segments, ToPush(segments));
            await AskAsync(taken.Number, commit, cancellation).ConfigureAwait(false);
            _sent = _sent with { Launch = launch, Segments = segments };
        }
        finally
        {
            store.ReleaseSegments();
        }
    }

    /// <summary>The backup may commit what this node loses in a crash, and no number may be used twice.</summary>
    private void Reserve(long checkpoint, long segment)
    {
        if (checkpoint > _reserved.Checkpoint || segment > _reserved.Segment)
        {
            options.Folder.LastEarlierSegment = segment + ReservedNumbers;
            store.ReserveNumbers(checkpoint + ReservedNumbers);
            _reserved = (checkpoint + ReservedNumbers, segment + ReservedNumbers);
        }
    }

    /// <summary>The backup asks for anything else that it lacks.</summary>
    private List<SegmentName> ToPush(SegmentName[] segments)
    {
        List<SegmentName> pushed = [];
        long bytes = 0;
        foreach (SegmentName name in segments.Except(_sent.Segments).Reverse())
        {
            if (bytes + name.Length <= BackupLimits.PushBytes)
            {
                pushed.Add(name);
                bytes += name.Length;
            }
        }

        return pushed;
    }

    private void Push(FramedConnection connection, IReadOnlyList<SegmentName> segments)
    {
        foreach (SegmentName name in segments)
        {
            for (long at = 0; at < name.Length; at += BackupLimits.ChunkBytes)
            {
                Serve(connection, new BackupWant(name.Number, at, Math.Min(BackupLimits.ChunkBytes, name.Length - at)));
            }
        }
    }

    private byte[] ReadLaunchRecord() =>
        File.Exists(options.Folder.LaunchRecord) ? File.ReadAllBytes(options.Folder.LaunchRecord) : [];

    /// <summary>What the backup got with the last checkpoint.</summary>
    private sealed record Sent(BackupPairing? Pairing, byte[] Launch, SegmentName[] Segments);
}
