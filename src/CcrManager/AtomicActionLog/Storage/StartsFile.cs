using System.Buffers.Binary;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>What the log keeps of one of its starts (SEM-6).</summary>
/// <param name="Mark">Drawn at random when the log was started.</param>
/// <param name="Before">The last record before it: the end of the start before.</param>
internal readonly record struct KeptStart(ulong Mark, long Before);

/// <summary>
/// All starts of the log, a slot each, so that any of them is found at once however many there were. A start writes its
/// slot before its epoch becomes durable, and nobody hears of it before that.
/// </summary>
internal sealed class StartsFile(LogFiles files)
{
    private const int SlotOctets = 24;
    private const int ChecksumAt = SlotOctets - sizeof(uint);

    /// <summary>The epoch of the last slot.</summary>
    internal uint LastEpoch => files.Disk.Exists(files.Starts)
        ? (uint)(new FileInfo(files.Starts).Length / SlotOctets)
        : 0;

    /// <summary>Keeps a start; it is durable when this returns.</summary>
    internal void Write(uint epoch, KeptStart start)
    {
        Span<byte> slot = stackalloc byte[SlotOctets];
        BinaryPrimitives.WriteUInt64BigEndian(slot, start.Mark);
        BinaryPrimitives.WriteInt64BigEndian(slot[8..], start.Before);
        BinaryPrimitives.WriteUInt32BigEndian(slot[16..], epoch);
        BinaryPrimitives.WriteUInt32BigEndian(slot[ChecksumAt..], Crc32C.Of(slot[..ChecksumAt]));
        bool isNew = !files.Disk.Exists(files.Starts);
        using (IDiskFile file = files.Disk.Open(files.Starts))
        {
            file.Write(slot, Offset(epoch));
            file.Sync();
        }

        if (isNew)
        {
            files.Disk.SyncDirectory(files.Root);
        }
    }

    /// <summary>A start; null when it is not kept: an earlier version made it, or the slot is damaged.</summary>
    internal KeptStart? Read(uint epoch)
    {
        if (!files.Disk.Exists(files.Starts))
        {
            return null;
        }

        using Stream file = files.Disk.OpenRead(files.Starts);
        Span<byte> slot = stackalloc byte[SlotOctets];
        file.Position = Offset(epoch);
        bool whole = file.ReadAtLeast(slot, SlotOctets, throwOnEndOfStream: false) == SlotOctets
            && BinaryPrimitives.ReadUInt32BigEndian(slot[16..]) == epoch
            && BinaryPrimitives.ReadUInt32BigEndian(slot[ChecksumAt..]) == Crc32C.Of(slot[..ChecksumAt]);
        return whole
            ? new KeptStart(BinaryPrimitives.ReadUInt64BigEndian(slot), BinaryPrimitives.ReadInt64BigEndian(slot[8..]))
            : null;
    }

    private static long Offset(uint epoch) => (epoch - 1L) * SlotOctets;
}
