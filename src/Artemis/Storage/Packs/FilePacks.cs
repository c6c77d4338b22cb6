using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Writes and reads packs: segments that hold whole files by their content, and belong to no single checkpoint. A pack
/// refers to no other segment, and is never compacted. One object writes the new files of one checkpoint.
/// </summary>
internal sealed class FilePacks(GroupStore store) : IDisposable
{
    /// <summary>A pack stays while one of its files is needed, so it ends at this size.</summary>
    private const long PackBytes = 32 << 20;

    private const int Page = JacketProtocol.PageBytes;

    /// <summary>The first block of every pack, to which checkpoints refer.</summary>
    private static readonly byte[] Label = [.. "CCRPACK1"u8, .. new byte[Page - 8]];

    private static readonly UInt128 LabelHash = PageHash.Of(Label);

    private SegmentDraft? _draft;
    private long _bytes;

    internal static PageEntry ReferenceTo(long pack, int index) =>
        new((ulong)index * Page, LabelHash, new PagePlace(pack, Page));

    /// <exception cref="InvalidDataException">Its pack is missing or damaged.</exception>
    internal static FileImage ImageOf(PackedFile file, SegmentStore segments)
    {
        FileVersion stored = segments.ById(file.Pack)?.ReadMetadata().Files.FirstOrDefault(
            one => one.Key == file.Content) ?? throw new InvalidDataException(
                $"The segment {SegmentFile.NameOf(file.Pack)}, which holds '{file.Path}', is damaged or missing.");
        PageMap blocks = new();
        blocks.Set(stored.Changed);
        const UnixFileMode Special = UnixFileMode.SetUser | UnixFileMode.SetGroup;
        return new FileImage(stored with { Mode = (uint)(file.Rights & ~(int)Special) }, blocks);
    }

    /// <summary>The block tables of all files of a checkpoint, packed or not.</summary>
    /// <exception cref="InvalidDataException">A pack is missing or damaged.</exception>
    internal static List<ReadOnlyMemory<PageEntry>> TablesOf(CheckpointImage image, SegmentStore segments) =>
    [
        .. image.Files.Values.Select(file => file.Blocks.InOrder()),
        .. (FileManifest.Of(image, segments)?.Files ?? []).Select(file => ImageOf(file, segments).Blocks.InOrder()),
    ];

    /// <summary>Stores a file's first bytes, unless a pack has the same. They are durable after Flush.</summary>
    /// <exception cref="StoreFullException">They do not fit.</exception>
    internal (FileKey Content, long Pack) Add(SafeFileHandle file, FileState state, long length)
    {
        FileKey content = ContentHash.Of(file, state, length);
        if (store.Segments.All.FirstOrDefault(one => one.Holds(content) && store.TryPin(one.Footer.Id)) is { } pack)
        {
            return (content, pack.Footer.Id);
        }

        if (_draft?.Files.Exists(one => one.Key == content) == true)
        {
            return (content, _draft.Id);
        }

        if (_bytes + length > PackBytes)
        {
            Flush();
        }

        SegmentDraft draft = _draft ??= store.BeginPack(length);
        if (_bytes == 0)
        {
            Append(draft, Label, LabelHash);
        }

        List<PageEntry> blocks = [];
        content = ContentHash.Read(
            file, length, (offset, block, hash) => blocks.Add(new((ulong)offset, hash, Append(draft, block, hash))));
        draft.Files.Add(FileManifest.Describe(content, length, [.. blocks]));
        return (content, draft.Id);
    }

    internal void Flush()
    {
        if (_draft is { } draft)
        {
            SlabHead empty = new()
            {
                Magic = JacketProtocol.SlabMagic,
                Version = JacketProtocol.Version,
                HeadLength = (ulong)Marshal.SizeOf<SlabHead>(),
            };
            ReadOnlySpan<byte> head = MemoryMarshal.AsBytes(new ReadOnlySpan<SlabHead>(in empty));
            store.AddPack(draft.Finish(SegmentKind.Pack, 0, 0, head).File);
            (_draft, _bytes) = (null, 0);
        }
    }

    public void Dispose() => _draft?.Dispose();

    private PagePlace Append(SegmentDraft draft, ReadOnlySpan<byte> block, UInt128 hash)
    {
        _bytes += Page;
        return _bytes <= draft.LengthMax ? draft.Copy(block, hash) : throw new StoreFullException(
            $"there is space for {draft.LengthMax} bytes, and the program's executable and other files need more");
    }
}
