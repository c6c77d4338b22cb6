using System.Buffers;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// A segment that a backup is receiving. <c>BackupHandler</c> appends to it. It joins the store only when it is
/// complete and verified.
/// </summary>
internal sealed class SegmentCopy : IDisposable
{
    private const int Page = JacketProtocol.PageBytes;
    private const int AheadBytes = 16 * Page; // read at once, to be checked

    private readonly SegmentStore _store;
    private readonly IStoreDirectory _folder;
    private readonly string _draft;
    private readonly IStoreFile _file;
    private bool _finished;

    internal SegmentCopy(SegmentStore store, IStoreDirectory folder, SegmentName name)
    {
        _store = store;
        _folder = folder;
        Name = name;
        _draft = SegmentFile.DraftNameOf(name.Number);
        _file = folder.Create(_draft);
    }

    /// <summary>Which one it is.</summary>
    internal SegmentName Name { get; }

    /// <summary>So many bytes are there.</summary>
    internal long Length { get; private set; }

    /// <summary>Goes on with it.</summary>
    internal void Append(ReadOnlySpan<byte> bytes)
    {
        _file.WriteAt(Length, bytes);
        Length += bytes.Length;
    }

    /// <summary>Completes it: durable, under its final name, and of use when this returns.</summary>
    /// <exception cref="InvalidDataException">It is damaged, or another one than was named.</exception>
    internal void Finish()
    {
        _file.Flush();
        _file.Dispose();
        _finished = true;
        SegmentFile? file = null;
        try
        {
            file = SegmentFile.Open(_folder, _draft);
            Check(file, Name);
            string name = SegmentFile.NameOf(Name.Number);
            _folder.Rename(_draft, name);
            _folder.Flush();
            _store.Adopt(file.Named(name));
        }
        catch
        {
            file?.Dispose();
            _folder.Remove(_draft);
            throw;
        }
    }

    /// <exception cref="InvalidDataException">It is damaged, or another one than was named.</exception>
    internal static void Check(SegmentFile file, SegmentName name)
    {
        if (file.Footer.Id != name.Number || file.Footer.RootHash != name.Hash)
        {
            throw new InvalidDataException($"Segment {name.Number} arrived with the data of another segment.");
        }

        SegmentMetadata parts = file.ReadMetadata();
        using IMemoryOwner<byte> room = MemoryPool<byte>.Shared.Rent(AheadBytes);
        Span<byte> read = [];
        long readAt = 0;
        IEnumerable<PageEntry> own = parts.Table.ToArray().Concat(parts.Files.SelectMany(one => one.Changed))
            .Where(entry => entry.Place.File == name.Number).OrderBy(entry => entry.Place.Offset);
        foreach (PageEntry entry in own)
        {
            if (entry.Place.Offset + Page > readAt + read.Length)
            {
                readAt = entry.Place.Offset;
                read = room.Memory.Span[..(int)Math.Clamp(file.Length - readAt, Page, AheadBytes)];
                file.ReadBodies(readAt, read);
            }

            if (PageHash.Of(read.Slice((int)(entry.Place.Offset - readAt), Page)) != entry.Hash)
            {
                throw new InvalidDataException(
                    $"Segment {name.Number} arrived damaged: byte {entry.Place.Offset} has changed.");
            }
        }
    }

    /// <summary>Throws away what is not finished.</summary>
    public void Dispose()
    {
        if (!_finished)
        {
            _finished = true;
            _file.Dispose();
            _folder.Remove(_draft);
        }
    }
}
