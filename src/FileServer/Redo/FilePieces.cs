using System.Buffers;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>Reads a file piece by piece: how much memory that takes does not depend on the file's size.</summary>
internal sealed class FilePieces : IDisposable
{
    private const int PieceOctets = 64 << 10; // whole sectors, and small enough for the pool
    private readonly SafeFileHandle _file;
    private readonly byte[] _buffer;

    internal FilePieces(SafeFileHandle file)
    {
        _file = file;
        Size = FileStat.Of(file).Size;
        _buffer = ArrayPool<byte>.Shared.Rent((int)Math.Min(PieceOctets, Size));
    }

    /// <summary>Octets of the file when the reading began; no more are read.</summary>
    internal long Size { get; }

    /// <summary>Octets read so far.</summary>
    internal long Read { get; private set; }

    /// <summary>The next piece; empty at the end.</summary>
    internal ReadOnlySpan<byte> Next()
    {
        int wanted = (int)Math.Min(PieceOctets, Size - Read);
        int read = wanted == 0 ? 0 : Disk.ReadAt(_file, Read, _buffer.AsSpan(0, wanted));
        Read += read;
        return _buffer.AsSpan(0, read);
    }

    /// <inheritdoc/>
    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);
}
