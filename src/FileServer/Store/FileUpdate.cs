using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Store;

/// <summary>
/// A file as an action has changed it, in memory until it is prepared. It holds only the sectors that were written, and
/// checksums of what they were. A replacement, a deletion or a move has the checksums of the file's beginning.
/// </summary>
internal sealed class FileUpdate
{
    private const int Sector = BaseSectors.SectorOctets;

    /// <summary>So much of a base that goes is checked by its content, and the rest by the file's time.</summary>
    private const int CheckedOctetsMax = 1 << 20;

    private readonly SafeFileHandle? _file;
    private readonly FileStat _base;
    private ChangedRanges _ranges = new();

    /// <summary>The checksums of the base's beginning, once none of it stays. Null before.</summary>
    private byte[]? _replacedSums;

    /// <summary>A locked file that is about to be changed; nothing of it is read yet.</summary>
    internal FileUpdate(FilePath path, SafeFileHandle? file)
    {
        (Path, _file, _base) = (path, file, file is null ? default : FileStat.Of(file));
        (Exists, Length) = (Existed, BaseSize);
    }

    /// <summary>The file.</summary>
    internal FilePath Path { get; }

    /// <summary>Whether there was a file when the action first changed it.</summary>
    internal bool Existed => _file is not null;

    /// <summary>Its size at that time.</summary>
    internal long BaseSize => _base.Size;

    /// <summary>Its time, if it goes and is too large to be checked by its content.</summary>
    internal BaseStamp? Stamp => _replacedSums is not null && BaseSize > CheckedOctetsMax
        ? new(_base.Inode, _base.BornNs, _base.ModifiedNs)
        : null;

    /// <summary>False once the action has deleted it, or while it has not created it.</summary>
    internal bool Exists { get; private set; }

    /// <summary>Octets now.</summary>
    internal long Length { get; private set; }

    /// <summary>The update whose base has been moved here.</summary>
    internal FileUpdate? From { get; private set; }

    /// <summary>True while it holds only a part of a change. It must not be committed then.</summary>
    internal bool IsCut { get; private set; }

    /// <summary>Octets of content that it holds. The transaction's limit counts these.</summary>
    internal int Counted => _ranges.Octets;

    /// <summary>Octets of memory that it takes.</summary>
    internal int Held => Counted + (_replacedSums is null ? 0 : SumOctets);

    /// <summary>Octets of the checksums that it needs once its base goes.</summary>
    internal int SumOctets => CheckedOctets / Sector * sizeof(uint);

    private int CheckedOctets => (int)Math.Min(BaseSize, CheckedOctetsMax);

    /// <summary>How much of the file on the disk is a part of the content.</summary>
    private long Kept => _replacedSums is null ? BaseSize : 0;

    /// <summary>The content that it would hold after a request and all that follow it in the same change.</summary>
    /// <exception cref="StoreRefusedException">The change is impossible.</exception>
    internal long CountedAfter(FilesRequest request)
    {
        if (request.Operation is not ReplaceFile)
        {
            NeedFile();
        }

        return request.Operation switch
        {
            WriteFile { Offset: < 0 } write => throw new StoreRefusedException(
                RefusalCode.ProtocolError, $"The offset {write.Offset} in '{Path}' is negative: count from 0."),
            WriteFile or AppendFile when From is not null => throw MovedAndWritten(),
            WriteFile write when write.Offset - Length > FileLimits.BranchOctetsMax => int.MaxValue,
            WriteFile or AppendFile => Counted + GapsOf(request).Sum(gap => gap.To - gap.From),
            ReplaceFile => BroughtBy(request),
            _ => 0,
        };
    }

    /// <summary>
    /// Serves a request, and takes the memory for all that follow it in the same change. When it is refused, or fails,
    /// the update is what it was.
    /// </summary>
    /// <param name="request">The change, or a part of it, which <see cref="CountedAfter"/> has accepted.</param>
    internal void Do(FilesRequest request)
    {
        switch (request.Operation)
        {
            case WriteFile write:
                Put(request, write.Offset, write.Content.Span);
                break;
            case AppendFile append:
                Put(request, Length, append.Content.Span);
                break;
            case ReplaceFile replace:
                ChangedRanges whole = new();
                whole.Add(new ChangedRange(0, new byte[BroughtBy(request)], []));
                whole.Write(0, replace.Content.Span);
                Become(whole, replace.Content.Length, from: null);
                break;
            case DeleteFile:
                Delete();
                break;
            default:
                throw new StoreRefusedException(
                    RefusalCode.ProtocolError, "This Server does not know the operation: use read, write, append, "
                    + "replace, move or delete.");
        }

        IsCut = request.Following > 0;
    }

    /// <summary>Gives the content to a path without a file. A file on the disk is not read for that.</summary>
    /// <exception cref="StoreRefusedException">The move is impossible.</exception>
    internal void MoveTo(FileUpdate target)
    {
        NeedFile();
        if (target.Exists)
        {
            throw new StoreRefusedException(
                RefusalCode.Resource, $"'{Path}' cannot be moved to '{target.Path}', which exists: delete that first.");
        }

        FileUpdate? origin = _replacedSums is null ? this : From;
        if (origin == this && Counted > 0)
        {
            throw MovedAndWritten();
        }

        byte[] sums = _replacedSums ?? SumsOfBase();
        target.Become(_ranges, Length, origin);
        if (origin == target)
        {
            (target._replacedSums, target.From) = (null, null); // it is back at its place
        }

        (target.IsCut, IsCut, _replacedSums) = (IsCut, false, sums);
        Delete();
    }

    /// <summary>Reads the content as the action sees it.</summary>
    internal byte[] Read(long offset, int wanted)
    {
        long from = Math.Min(offset, Length);
        byte[] octets = new byte[Math.Min(wanted, Length - from)];
        if (From is not null)
        {
            Disk.ReadAt(From._file!, from, octets);
        }

        ReadKept(from, octets);
        _ranges.Read(from, octets);
        return octets;
    }

    /// <summary>What a commit writes, with the checksums of the base as the action first saw them.</summary>
    internal IEnumerable<RedoRange> Ranges()
    {
        if (_replacedSums is not null)
        {
            int length = From is null ? (int)Length : 0;
            ReadOnlyMemory<byte> whole = _ranges.All is [ChangedRange only]
                ? only.Octets.AsMemory(0, length)
                : Read(0, length);
            int baseLength = (int)Math.Min(BaseSize, Math.Max(CheckedOctetsMax, ((length / Sector) + 1) * Sector));
            return [new RedoRange(0, length, baseLength, new BaseSectors(_replacedSums, []), whole)];
        }

        return from range in _ranges.All
               where range.Offset < Length
               let length = (int)(Math.Min(range.End, Length) - range.Offset)
               select new RedoRange(
                   range.Offset, length, (int)Math.Clamp(BaseSize - range.Offset, 0, length),
                   new BaseSectors(range.Sums, []), range.Octets.AsMemory(0, length));
    }

    private static long BroughtBy(FilesRequest request) =>
        (long)FileLimits.BroughtBy(request.Operation) + (request.Following ?? 0);

    private StoreRefusedException MovedAndWritten() => new(
        RefusalCode.Resource,
        $"One transaction cannot both move '{Path}' and write to a part of it: use two transactions.");

    private void NeedFile()
    {
        if (!Exists)
        {
            throw new StoreRefusedException(
                RefusalCode.Resource, $"There is no file '{Path}': create it with replace, or correct the path.");
        }
    }

    /// <summary>The sectors that a write and its later parts still need in memory, with the gap before it.</summary>
    private List<(long From, long To)> GapsOf(FilesRequest request)
    {
        long offset = request.Operation is WriteFile write ? write.Offset : Length;
        long from = Math.Min(offset, Length), to = offset + BroughtBy(request);
        return _ranges.Gaps(from, to) is []
            ? []
            : _ranges.Gaps(from / Sector * Sector, (to + Sector - 1) / Sector * Sector);
    }

    private void Put(FilesRequest request, long offset, ReadOnlySpan<byte> content)
    {
        foreach ((long from, long to) in GapsOf(request))
        {
            byte[] octets = new byte[to - from];
            _ranges.Add(new ChangedRange(from, octets, BaseSectors.Of(ReadKept(from, octets), 0).Sums));
        }

        _ranges.Write(offset, content);
        Length = Math.Max(Length, offset + content.Length);
    }

    /// <summary>Fills the start of a buffer from the disk, and returns that part.</summary>
    private Span<byte> ReadKept(long offset, Span<byte> buffer)
    {
        Span<byte> kept = buffer[..(int)Math.Clamp(Kept - offset, 0, buffer.Length)];
        if (!kept.IsEmpty)
        {
            Disk.ReadAt(_file!, offset, kept); // less: another program cuts the file, which Prepare will find out
        }

        return kept;
    }

    private void Become(ChangedRanges content, long length, FileUpdate? from)
    {
        _replacedSums ??= SumsOfBase();
        (_ranges, Length, From, Exists) = (content, length, from, true);
    }

    private void Delete()
    {
        Become(new ChangedRanges(), 0, from: null);
        Exists = false;
    }

    /// <summary>Sectors that were written before keep their first checksums.</summary>
    private byte[] SumsOfBase()
    {
        byte[] sums = Existed ? BaseSectors.Of(_file!, 0, CheckedOctets, 0).Sums : [];
        foreach (ChangedRange range in _ranges.All.Where(range => range.Offset < CheckedOctets))
        {
            Span<byte> rest = sums.AsSpan((int)range.Offset / Sector * sizeof(uint));
            range.Sums.AsSpan(0, Math.Min(range.Sums.Length, rest.Length)).CopyTo(rest);
        }

        return sums;
    }
}
