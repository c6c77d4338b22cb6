using System.Buffers.Binary;
using Ccr.Protocol.Messages;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// What a range of a file was before its update, the base. A crash while a file is written in place leaves a mixture of
/// old and new sectors; a checksum of each sector of the base tells that mixture from what another program wrote. The
/// sector in which the shorter of base and new content ends may be mixed within, so that its octets are kept.
/// </summary>
/// <param name="Sums">CRC-32C of each 512 octets of the base, four octets each.</param>
/// <param name="Edge">The base's octets in the sector where the shorter content ends.</param>
internal sealed record BaseSectors(byte[] Sums, byte[] Edge)
{
    internal const int SectorOctets = 512;

    internal static BaseSectors Of(ReadOnlySpan<byte> content, int freshLength)
    {
        BaseSectors sectors = For(content.Length, freshLength);
        sectors.Take(0, content, EdgeOf(content.Length, freshLength));
        return sectors;
    }

    /// <summary>Of a range of a file.</summary>
    internal static BaseSectors Of(SafeFileHandle file, long offset, int baseSize, int freshLength)
    {
        using FilePieces pieces = new(file, offset, baseSize);
        BaseSectors sectors = For(baseSize, freshLength);
        for (ReadOnlySpan<byte> piece = pieces.Next(); !piece.IsEmpty; piece = pieces.Next())
        {
            sectors.Take(pieces.Read - piece.Length, piece, EdgeOf(baseSize, freshLength));
        }

        return sectors;
    }

    /// <summary>True when the content can be what a crash left of writing the new content over the base.</summary>
    internal bool Explain(ReadOnlySpan<byte> current, long baseSize, ReadOnlySpan<byte> fresh) =>
        ExplainsSize(current.Length, baseSize, fresh.Length) && ExplainsPart(0, current, baseSize, fresh);

    /// <summary>The same of a range of a file, of which there are so many bytes now.</summary>
    internal bool Explain(SafeFileHandle current, long offset, long now, long baseSize, ReadOnlySpan<byte> fresh)
    {
        using FilePieces pieces = new(current, offset, now);
        if (!ExplainsSize(now, baseSize, fresh.Length))
        {
            return false;
        }

        for (ReadOnlySpan<byte> piece = pieces.Next(); !piece.IsEmpty; piece = pieces.Next())
        {
            if (!ExplainsPart(pieces.Read - piece.Length, piece, baseSize, fresh))
            {
                return false;
            }
        }

        return true;
    }

    private static BaseSectors For(long baseSize, int freshLength)
    {
        long edgeStart = (long)EdgeOf(baseSize, freshLength) * SectorOctets;
        return new BaseSectors(
            new byte[(baseSize + SectorOctets - 1) / SectorOctets * sizeof(uint)],
            new byte[Math.Clamp(baseSize - edgeStart, 0, SectorOctets)]);
    }

    private void Take(long offset, ReadOnlySpan<byte> part, int edge)
    {
        int first = (int)(offset / SectorOctets);
        for (int i = 0; i * SectorOctets < part.Length; i++)
        {
            ReadOnlySpan<byte> sector = Sector(part, i);
            BinaryPrimitives.WriteUInt32LittleEndian(Sums.AsSpan((first + i) * sizeof(uint)), Crc32C.Of(sector));
            if (first + i == edge)
            {
                sector.CopyTo(Edge);
            }
        }
    }

    internal static bool ExplainsSize(long now, long baseSize, long freshLength) =>
        now <= Math.Max(baseSize, freshLength) && now >= Math.Min(baseSize, freshLength);

    private bool ExplainsPart(long offset, ReadOnlySpan<byte> part, long baseSize, ReadOnlySpan<byte> fresh)
    {
        int edge = EdgeOf(baseSize, fresh.Length);
        int first = (int)(offset / SectorOctets);
        for (int i = 0; i * SectorOctets < part.Length; i++)
        {
            int sector = first + i;
            ReadOnlySpan<byte> now = Sector(part, i);
            ReadOnlySpan<byte> wanted = Sector(fresh, sector);
            bool explained = sector == edge || (long)sector * SectorOctets >= baseSize
                ? Mixed(now, wanted, sector == edge ? Edge : [])
                : now.SequenceEqual(wanted) || Crc32C.Of(now) == BinaryPrimitives.ReadUInt32LittleEndian(
                    Sums.AsSpan(sector * sizeof(uint)));
            if (!explained)
            {
                return false;
            }
        }

        return true;
    }

    private static int EdgeOf(long baseSize, int freshLength) => (int)(Math.Min(baseSize, freshLength) / SectorOctets);

    /// <summary>Each octet is the new one, the old one, or, where there was none, not yet written.</summary>
    private static bool Mixed(ReadOnlySpan<byte> now, ReadOnlySpan<byte> wanted, ReadOnlySpan<byte> old)
    {
        for (int i = 0; i < now.Length; i++)
        {
            bool isNew = i < wanted.Length && now[i] == wanted[i];
            bool isOld = now[i] == (i < old.Length ? old[i] : 0);
            if (!isNew && !isOld)
            {
                return false;
            }
        }

        return true;
    }

    private static ReadOnlySpan<byte> Sector(ReadOnlySpan<byte> content, int i)
    {
        long start = (long)i * SectorOctets;
        return start >= content.Length
            ? default
            : content.Slice((int)start, (int)Math.Min(SectorOctets, content.Length - start));
    }
}
