using System.Buffers.Binary;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;

namespace Ccr.FileServer.Records;

/// <summary>Whether the commit of a branch has begun to change its files.</summary>
internal enum CommitProgress : byte
{
    /// <summary>The note is not about a branch. Its time is that of the Server's start.</summary>
    Started = 0,

    /// <summary>It has not. The next note is not flushed, so this holds only while the machine runs.</summary>
    Prepared = 1,

    /// <summary>It has not, and the next note is flushed before it does.</summary>
    Waiting = 2,

    /// <summary>It may have, but only before the note's time.</summary>
    Unknown = 3,

    /// <summary>It has.</summary>
    Begun = 4,
}

/// <summary>One slot of <see cref="CommitNotes"/>.</summary>
/// <param name="Digest">The branch.</param>
/// <param name="Progress">Its commit.</param>
/// <param name="Journal">How far the journal was durable.</param>
/// <param name="TimeNs">Since 1970. The progress says what it means.</param>
internal sealed record CommitNote(string Digest, CommitProgress Progress, JournalPosition Journal, long TimeNs)
{
    internal const int Octets = 64;
    private const byte Format = 1;
    private const int ChecksumAt = Octets - sizeof(uint);

    /// <summary>Null if the slot is empty, damaged, or of another format.</summary>
    internal static CommitNote? Read(ReadOnlySpan<byte> slot) => slot.Length == Octets && slot[0] == Format
        && BinaryPrimitives.ReadUInt32LittleEndian(slot[ChecksumAt..]) == Crc32C.Of(slot[..ChecksumAt])
        ? new(Convert.ToHexStringLower(slot[8..24]), (CommitProgress)slot[1],
            new JournalPosition(Number(slot[24..]), Number(slot[32..])), Number(slot[40..]))
        : null;

    internal void Write(Span<byte> slot)
    {
        slot.Clear();
        (slot[0], slot[1]) = (Format, (byte)Progress);
        Convert.FromHexString(Digest).CopyTo(slot[8..]);
        BinaryPrimitives.WriteInt64LittleEndian(slot[24..], Journal.Start);
        BinaryPrimitives.WriteInt64LittleEndian(slot[32..], Journal.Record);
        BinaryPrimitives.WriteInt64LittleEndian(slot[40..], TimeNs);
        BinaryPrimitives.WriteUInt32LittleEndian(slot[ChecksumAt..], Crc32C.Of(slot[..ChecksumAt]));
    }

    private static long Number(ReadOnlySpan<byte> octets) => BinaryPrimitives.ReadInt64LittleEndian(octets);
}
