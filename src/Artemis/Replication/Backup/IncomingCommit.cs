using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>A direct commit on the backup, with the segments that follow it. They are verified in memory.</summary>
internal sealed class IncomingCommit
{
    private readonly SegmentBuffer[] _buffers;

    /// <exception cref="InvalidDataException">The message contradicts itself, or exceeds a limit.</exception>
    internal IncomingCommit(BackupCommit message)
    {
        Message = message;
        Taken = JournalCodec.Read(message.Record.ToArray()) is StoredCheckpoint taken
            && taken.Number == message.Checkpoint
            && message.Pushed.Sum(name => (double)name.Length) <= BackupLimits.PushBytes
            ? taken
            : throw new InvalidDataException($"The direct commit of checkpoint {message.Checkpoint} is not valid.");
        _buffers = [.. message.Pushed.Select(name => new SegmentBuffer(name.Number, (int)name.Length))];
    }

    internal BackupCommit Message { get; }

    internal StoredCheckpoint Taken { get; }

    internal List<SegmentFile> Received { get; } = [];

    internal bool IsComplete => Received.Count == _buffers.Length;

    /// <summary>False if this is not the part that comes next.</summary>
    /// <exception cref="InvalidDataException">It completes a segment that is damaged.</exception>
    internal bool TryAppend(BackupPart part)
    {
        if (IsComplete)
        {
            return false;
        }

        (SegmentName name, SegmentBuffer buffer) = (Message.Pushed[Received.Count], _buffers[Received.Count]);
        if (part.Segment != name.Number || part.Offset != buffer.Length
            || part.Offset + part.Content.Length > name.Length)
        {
            return false;
        }

        buffer.WriteAt(part.Offset, part.Content.Span);
        if (buffer.Length == name.Length)
        {
            SegmentFile file = SegmentFile.Open(buffer);
            SegmentCopy.Check(file, name);
            Received.Add(file);
        }

        return true;
    }
}
