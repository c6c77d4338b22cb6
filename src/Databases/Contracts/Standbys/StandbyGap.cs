using System.Buffers.Binary;
using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// What release 0.7.0 stores when commits in a database go on without a standby (ADR 0046). It is a row of the decision
/// tables of the other databases. In format 1, its key has the letters "cg1", and then the four values below in 16, 8,
/// 32 and 48 bits.
/// </summary>
/// <param name="Server">A hash of the database's name and of its server's system identifier.</param>
/// <param name="Timeline">The last 8 bits of the timeline.</param>
/// <param name="SinceSeconds">The Unix time of the first such commit.</param>
/// <param name="End">
/// While the gap is open: its highest bit is set. Afterwards, an eighth of a WAL position behind its commits.
/// </param>
internal readonly record struct StandbyGap(ushort Server, byte Timeline, uint SinceSeconds, ulong End)
{
    public const uint Prefix = 0x636731;

    private const ulong OpenBit = 1UL << 47;
    private const int RecordAlignment = 8;

    public bool IsOpen => End >= OpenBit;

    public DateTimeOffset Since => DateTimeOffset.FromUnixTimeSeconds(SinceSeconds);

    public Guid Key
    {
        get
        {
            Span<byte> key = stackalloc byte[16];
            BinaryPrimitives.WriteUInt64BigEndian(key[8..], End);
            "cg1"u8.CopyTo(key);
            BinaryPrimitives.WriteUInt16BigEndian(key[3..], Server);
            key[5] = Timeline;
            BinaryPrimitives.WriteUInt32BigEndian(key[6..], SinceSeconds);
            return new Guid(key, bigEndian: true);
        }
    }

    public static StandbyGap OfKey(Guid key)
    {
        ReadOnlySpan<byte> bytes = key.ToByteArray(bigEndian: true);
        return new(
            BinaryPrimitives.ReadUInt16BigEndian(bytes[3..]), bytes[5],
            BinaryPrimitives.ReadUInt32BigEndian(bytes[6..]),
            BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]) % (2 * OpenBit));
    }

    public StandbyGap ClosedAt(long position) =>
        this with { End = Math.Min((ulong)position / RecordAlignment, OpenBit - 1) };

    /// <summary>The promotions since the gap began. Negative if it is of another server, or of a later one.</summary>
    public int PromotionsUntil(string database, ServerTimeline now) =>
        now.Number > 0 && HashOf(database, now) == Server ? unchecked((sbyte)(now.Number - Timeline)) : -1;

    /// <summary>True if a promoted server has all commits of the gap. It reports only its last recovery.</summary>
    public bool IsKeptBy(string database, ServerTimeline now) =>
        !IsOpen && PromotionsUntil(database, now) == 1 && (ulong)now.Replayed / RecordAlignment >= End;

    private static ushort HashOf(string database, ServerTimeline server) =>
        unchecked((ushort)StableHash.Of64(Encoding.UTF8.GetBytes($"{server.System}/{database}")));
}
