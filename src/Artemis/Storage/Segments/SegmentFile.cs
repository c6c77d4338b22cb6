using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>Everything in a segment except the pages' content. <see cref="CheckpointImage"/> applies it.</summary>
internal sealed record SegmentMetadata(
    SegmentFooter Footer, byte[] Head, ReadOnlyMemory<PageEntry> Table, FileVersion[] Files);

/// <summary>An open, immutable segment. <see cref="SegmentStore"/> owns it.</summary>
internal sealed class SegmentFile : IDisposable
{
    internal const string Ending = ".segment";
    internal const string DraftEnding = ".draft";
    private readonly IStoreFile _file;
    private readonly HashSet<FileKey>? _packed;
    private SegmentMetadata? _metadata;

    private SegmentFile(string name, IStoreFile file, SegmentMetadata parts)
    {
        Name = name;
        _file = file;
        Footer = parts.Footer;
        References = ReferencesOf(parts);
        ProgramTimeNs = (long)new SlabView(parts.Head).Head.MonotonicNs;
        Length = file.Length;
        _packed = IsPack ? [.. parts.Files.Select(one => one.Key)] : null;
    }

    internal string Name { get; }

    internal SegmentFooter Footer { get; }

    internal long Length { get; }

    /// <summary>The program's CLOCK_MONOTONIC when it stood for the checkpoint.</summary>
    internal long ProgramTimeNs { get; }

    /// <summary>The segments whose bodies the tables of this one name, itself included.</summary>
    internal IReadOnlySet<long> References { get; }

    /// <summary>Null if it has had a file from the beginning.</summary>
    internal SegmentBuffer? Buffer => _file as SegmentBuffer;

    internal bool IsPack => Footer.Kind == SegmentKind.Pack;

    /// <summary>True for a pack that has a file with this hash.</summary>
    internal bool Holds(FileKey content) => _packed?.Contains(content) == true;

    /// <summary>What tells it from every other.</summary>
    internal SegmentName ToName() => new(Footer.Id, Length, Footer.RootHash);

    internal static string NameOf(long id) => $"{id:D10}{Ending}";

    internal static string DraftNameOf(long id) => $"{id:D10}{DraftEnding}";

    /// <summary>Opens a segment and reads its parts.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    internal static SegmentFile Open(IStoreDirectory folder, string name) => Open(folder.Open(name), name);

    /// <inheritdoc cref="Open(IStoreDirectory, string)"/>
    internal static SegmentFile Open(SegmentBuffer buffer) => Open(buffer, NameOf(buffer.Id));

    private static SegmentFile Open(IStoreFile file, string name)
    {
        try
        {
            SegmentMetadata parts = ReadMetadata(file, name);
            return new SegmentFile(name, file, parts) { _metadata = parts };
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>A segment that was just written.</summary>
    internal static SegmentFile Written(string name, IStoreFile file, SegmentMetadata parts) =>
        new(name, file, parts);

    /// <summary>The same under the name that it has now.</summary>
    internal SegmentFile Named(string name) => new(name, _file, ReadMetadata()) { _metadata = _metadata };

    /// <summary>The parts as they were when the segment was opened; else read again, and checked.</summary>
    internal SegmentMetadata ReadMetadata() => _metadata ?? ReadMetadata(_file, Name);

    /// <summary>From now on the parts are read when they are wanted.</summary>
    internal void ReleaseMetadata() => _metadata = null;

    /// <summary>Reads bodies: whole pages.</summary>
    internal void ReadBodies(long offset, Span<byte> pages) => _file.ReadAt(offset, pages);

    public void Dispose() => _file.Dispose();

    private static SegmentMetadata ReadMetadata(IStoreFile file, string name)
    {
        long length = file.Length;
        if (length < JacketProtocol.PageBytes + SegmentFooter.Bytes)
        {
            throw new InvalidDataException($"The segment '{name}' of {length} bytes is too short: it was truncated.");
        }

        byte[] trailer = new byte[SegmentFooter.Bytes];
        file.ReadAt(length - trailer.Length, trailer);
        SegmentFooter footer = SegmentFooter.Read(trailer, name);
        if (footer.FilesOffset + footer.FilesLength + trailer.Length != length || footer.MetadataLength > int.MaxValue)
        {
            throw new InvalidDataException($"The segment '{name}' is damaged: its sections do not match its length.");
        }

        // Read to where the table's lines begin with a line of this memory: they are not copied again.
        int table = (int)(footer.TableOffset - footer.HeadOffset);
        int lines = (table + PageEntry.Bytes - 1) / PageEntry.Bytes;
        int start = (lines * PageEntry.Bytes) - table;
        PageEntry[] memory = PageTableMemory.Of(
            (start + (int)footer.MetadataLength + PageEntry.Bytes - 1) / PageEntry.Bytes);
        Span<byte> parts = MemoryMarshal.AsBytes(memory.AsSpan()).Slice(start, (int)footer.MetadataLength);
        file.ReadAt(footer.HeadOffset, parts);
        if (PageHash.Of(parts) != footer.RootHash)
        {
            throw new InvalidDataException($"The segment '{name}' is damaged: its header or its tables have changed.");
        }

        return new SegmentMetadata(
            footer,
            parts[..(int)footer.HeadLength].ToArray(),
            memory.AsMemory(lines, (int)footer.TableCount),
            FileVersion.ReadAll(parts[(int)(footer.FilesOffset - footer.HeadOffset)..]));
    }

    private static HashSet<long> ReferencesOf(SegmentMetadata parts)
    {
        HashSet<long> ids = [parts.Footer.Id];
        AddReferences(ids, parts.Table.Span);
        foreach (FileVersion file in parts.Files)
        {
            AddReferences(ids, file.Changed);
        }

        ids.Remove(0);
        return ids;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static void AddReferences(HashSet<long> ids, ReadOnlySpan<PageEntry> entries)
    {
        long last = 0;
        foreach (ref readonly PageEntry entry in entries)
        {
            if (entry.Place.File != last)
            {
                ids.Add(last = entry.Place.File);
            }
        }
    }
}
