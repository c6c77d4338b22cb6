using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Store;

/// <summary>
/// A file as an action has changed it, in memory until it is prepared. What the file held before is kept only where
/// some of it stays: of all else its size and hash.
/// </summary>
internal sealed class FileUpdate
{
    private byte[] _octets = [];
    private int _length;
    private FileBase? _seen;

    private FileUpdate(FilePath path, bool exists, int length)
    {
        Path = path;
        Exists = exists;
        _length = length;
    }

    /// <summary>The file.</summary>
    internal FilePath Path { get; }

    /// <summary>What the file was when the action first changed it.</summary>
    internal FileBase Seen => _seen ?? throw new InvalidOperationException($"'{Path}' was not changed.");

    /// <summary>False once the action has deleted it, or while it has not created it.</summary>
    internal bool Exists { get; private set; }

    /// <summary>Octets now.</summary>
    internal int Length => _length;

    /// <summary>Octets when the change that is in progress is complete. The transaction's limit counts these.</summary>
    internal long Counted { get; private set; }

    /// <summary>True while it holds only a part of a change. It must not be committed then.</summary>
    internal bool IsCut { get; private set; }

    /// <summary>Octets of memory that it takes.</summary>
    internal int Held => _octets.Length;

    /// <summary>The content now.</summary>
    internal ReadOnlyMemory<byte> Content => _octets.AsMemory(0, _length);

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
    internal long HeldAfter(FileOperation operation, long length) =>
        operation is WriteFile or AppendFile ? RoomFor(length) : length;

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
                Put((int)write.Offset, write.Content.Span, length, file);
                break;
            case AppendFile append:
                Put(_length, append.Content.Span, length, file);
                break;
            case ReplaceFile replace:
                byte[] whole = new byte[length];
                replace.Content.CopyTo(whole);
                _seen ??= FileBase.Of(file);
                (_octets, _length, Exists) = (whole, replace.Content.Length, true);
                break;
            case DeleteFile:
                _seen ??= FileBase.Of(file);
                (_octets, _length, Exists) = ([], 0, false);
                break;
            default:
                throw new StoreRefusedException(
                    RefusalCode.ProtocolError, "This Server does not know the operation: use read, write, append, "
                    + "replace or delete.");
        }

        Counted = length;
        IsCut = request.Following > 0;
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

    private void Put(int offset, ReadOnlySpan<byte> content, long room, SafeFileHandle? file)
    {
        byte[] octets = _octets;
        if (room > octets.Length)
        {
            octets = new byte[RoomFor(room)];
            _octets.AsSpan(0, Math.Min(_length, _octets.Length)).CopyTo(octets);
        }

        _seen ??= ReadInto(octets.AsSpan(0, _length), file!);
        _octets = octets;
        if (offset > _length)
        {
            _octets.AsSpan(_length, offset - _length).Clear();
        }

        content.CopyTo(_octets.AsSpan(offset));
        _length = Math.Max(_length, offset + content.Length);
    }

    private static FileBase ReadInto(Span<byte> octets, SafeFileHandle file)
    {
        int read = Disk.ReadAt(file, 0, octets); // less: another program cuts the file, which Prepare will find out
        return new FileBase(true, FileStat.Of(file).Inode, octets.Length, ContentHash.Of(octets[..read]));
    }

    /// <summary>First what is asked for, later twice as much: many small appends copy it a few times.</summary>
    private long RoomFor(long length) => length <= _octets.Length
        ? _octets.Length
        : Math.Max(length, Math.Min(FileLimits.FileOctetsMax, _octets.Length * 2L));
}
