using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Store;

/// <summary>
/// A file as an action has changed it, in memory until it is prepared. It holds only the sectors that were written, and
/// checksums of what they were. A replacement or a deletion has the checksums of the whole file.
/// </summary>
internal sealed class FileUpdate
{
    private const int Sector = BaseSectors.SectorOctets;

    private ChangedRanges _ranges = new();
    private int _length;

    /// <summary>The checksums of the whole base, once none of it stays. Null before.</summary>
    private byte[]? _replacedSums;

    private FileUpdate(FilePath path, bool exists, int length)
    {
        Path = path;
        Existed = Exists = exists;
        BaseSize = _length = length;
    }

    /// <summary>The file.</summary>
    internal FilePath Path { get; }

    /// <summary>Whether there was a file when the action first changed it.</summary>
    internal bool Existed { get; }

    /// <summary>Its size at that time.</summary>
    internal int BaseSize { get; }

    /// <summary>False once the action has deleted it, or while it has not created it.</summary>
    internal bool Exists { get; private set; }

    /// <summary>Octets now.</summary>
    internal int Length => _length;

    /// <summary>Octets when the change that is in progress is complete. The transaction's limit counts these.</summary>
    internal long Counted { get; private set; }

    /// <summary>True while it holds only a part of a change. It must not be committed then.</summary>
    internal bool IsCut { get; private set; }

    /// <summary>Octets of memory that it takes.</summary>
    internal int Held => _ranges.Octets + (_replacedSums is null ? 0 : SumOctets);

    private int SumOctets => BaseSize / Sector * sizeof(uint);

    /// <summary>How much of the file on the disk is a part of the content.</summary>
    private int Kept => _replacedSums is null ? BaseSize : 0;

    /// <summary>A locked file that is about to be changed; nothing of it is read yet.</summary>
    internal static FileUpdate Of(FilePath path, SafeFileHandle? file)
    {
        long size = file is null ? 0 : FileStat.Of(file).Size;
        return size <= FileLimits.FileOctetsMax
            ? new FileUpdate(path, file is not null, (int)size)
            : throw new StoreRefusedException(FileLimits.FileTooLong(path.Text, size));
    }

    /// <summary>The file's length after a request and all that follow it in the same change.</summary>
    /// <exception cref="StoreRefusedException">The change is impossible.</exception>
    internal long LengthAfter(FilesRequest request)
    {
        if (request.Operation is not ReplaceFile)
        {
            NeedFile(request.Operation is WriteFile at ? at.Offset : 0);
        }

        long brought = (long)FileLimits.BroughtBy(request.Operation) + (request.Following ?? 0);
        long length = request.Operation switch
        {
            WriteFile write => Math.Max(_length, write.Offset + brought),
            AppendFile => _length + brought,
            ReplaceFile => brought,
            _ => 0,
        };
        return length <= FileLimits.FileOctetsMax
            ? length
            : throw new StoreRefusedException(FileLimits.FileTooLong(Path.Text, length));
    }

    /// <summary>Memory that it would take after a change that leads to this length.</summary>
    internal long HeldAfter(FilesRequest request, long length) => request.Operation is WriteFile or AppendFile
        ? Held + GapsOf(request).Sum(gap => gap.To - gap.From)
        : length + SumOctets;

    /// <summary>
    /// Serves a request, and takes the memory for all that follow it in the same change. When it is refused, or fails,
    /// the update is what it was.
    /// </summary>
    /// <param name="request">The change, or a part of it.</param>
    /// <param name="file">The locked file, or null where there is none.</param>
    internal void Do(FilesRequest request, SafeFileHandle? file)
    {
        long length = LengthAfter(request);
        switch (request.Operation)
        {
            case WriteFile write:
                Put(request, (int)write.Offset, write.Content.Span, file);
                break;
            case AppendFile append:
                Put(request, _length, append.Content.Span, file);
                break;
            case ReplaceFile replace:
                Replace(replace.Content.Span, (int)length, file);
                Exists = true;
                break;
            case DeleteFile:
                Replace([], 0, file);
                Exists = false;
                break;
            default:
                throw new StoreRefusedException(
                    RefusalCode.ProtocolError, "This Server does not know the operation: use read, write, append, "
                    + "replace or delete.");
        }

        Counted = length;
        IsCut = request.Following > 0;
    }

    /// <summary>Reads the content as the action sees it.</summary>
    internal byte[] Read(long offset, int wanted, SafeFileHandle? file)
    {
        int from = (int)Math.Min(offset, _length);
        byte[] octets = new byte[Math.Min(wanted, _length - from)];
        ReadKept(from, octets, file);
        _ranges.Read(from, octets);
        return octets;
    }

    /// <summary>What a commit writes, with the checksums of the base as the action first saw them.</summary>
    internal IEnumerable<RedoRange> Ranges()
    {
        if (_replacedSums is not null)
        {
            ReadOnlyMemory<byte> whole = _ranges.All is [ChangedRange only]
                ? only.Octets.AsMemory(0, _length)
                : Read(0, _length, file: null);
            return [new RedoRange(0, _length, BaseSize, new BaseSectors(_replacedSums, []), whole)];
        }

        return from range in _ranges.All
               where range.Offset < _length
               let length = Math.Min(range.End, _length) - range.Offset
               select new RedoRange(
                   range.Offset, length, Math.Clamp(BaseSize - range.Offset, 0, length),
                   new BaseSectors(range.Sums, []), range.Octets.AsMemory(0, length));
    }

    private void NeedFile(long offset)
    {
        if (!Exists)
        {
            throw new StoreRefusedException(
                RefusalCode.Resource, $"There is no file '{Path}': create it with replace, or correct the path.");
        }

        if (offset < 0)
        {
            throw new StoreRefusedException(
                RefusalCode.ProtocolError, $"The offset {offset} in '{Path}' is negative: count from 0.");
        }

        if (offset > FileLimits.FileOctetsMax)
        {
            throw new StoreRefusedException(FileLimits.FileTooLong(Path.Text, offset));
        }
    }

    /// <summary>The sectors that a write and its later parts still need in memory, with the gap before it.</summary>
    private List<(int From, int To)> GapsOf(FilesRequest request)
    {
        int offset = request.Operation is WriteFile write ? (int)write.Offset : _length;
        int from = Math.Min(offset, _length);
        int to = offset + FileLimits.BroughtBy(request.Operation) + (int)(request.Following ?? 0);
        return _ranges.Gaps(from, to) is []
            ? []
            : _ranges.Gaps(from / Sector * Sector, (to + Sector - 1) / Sector * Sector);
    }

    private void Put(FilesRequest request, int offset, ReadOnlySpan<byte> content, SafeFileHandle? file)
    {
        foreach ((int from, int to) in GapsOf(request))
        {
            byte[] octets = new byte[to - from];
            _ranges.Add(new ChangedRange(from, octets, BaseSectors.Of(ReadKept(from, octets, file), 0).Sums));
        }

        _ranges.Write(offset, content);
        _length = Math.Max(_length, offset + content.Length);
    }

    /// <summary>Fills the start of a buffer from the disk, and returns that part.</summary>
    private Span<byte> ReadKept(int offset, Span<byte> buffer, SafeFileHandle? file)
    {
        Span<byte> kept = buffer[..Math.Clamp(Kept - offset, 0, buffer.Length)];
        if (!kept.IsEmpty)
        {
            Disk.ReadAt(file!, offset, kept); // less: another program cuts the file, which Prepare will find out
        }

        return kept;
    }

    private void Replace(ReadOnlySpan<byte> content, int room, SafeFileHandle? file)
    {
        ChangedRanges whole = new();
        whole.Add(new ChangedRange(0, new byte[room], []));
        whole.Write(0, content);
        _replacedSums ??= SumsOfBase(file);
        (_ranges, _length) = (whole, content.Length);
    }

    /// <summary>Sectors that were written before keep their first checksums.</summary>
    private byte[] SumsOfBase(SafeFileHandle? file)
    {
        byte[] sums = Existed ? BaseSectors.Of(file!, 0, BaseSize, 0).Sums : [];
        foreach (ChangedRange range in _ranges.All.Where(range => range.Offset < BaseSize))
        {
            range.Sums.CopyTo(sums, range.Offset / Sector * sizeof(uint));
        }

        return sums;
    }
}
