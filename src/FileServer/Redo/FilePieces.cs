using System.Buffers;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>Reads a range of a file piece by piece: how much memory that takes does not depend on its size.</summary>
internal sealed class FilePieces(SafeFileHandle file, long offset, long length) : IDisposable
{
    private const int PieceOctets = 64 << 10; // whole sectors, and small enough for the pool
    private readonly byte[] _buffer = ArrayPool<byte>.Shared.Rent((int)Math.Min(PieceOctets, length));

    /// <summary>Octets read so far.</summary>
    internal long Read { get; private set; }

    /// <summary>True if the file has these bytes at the offset.</summary>
    internal static bool AreIn(SafeFileHandle file, long offset, ReadOnlySpan<byte> content)
    {
        using FilePieces pieces = new(file, offset, content.Length);
        ReadOnlySpan<byte> piece = pieces.Next();
        while (!piece.IsEmpty && content.StartsWith(piece))
        {
            content = content[piece.Length..];
            piece = pieces.Next();
        }

        return content.IsEmpty;
    }

    /// <summary>The next piece; empty at the end of the range or of the file.</summary>
    internal ReadOnlySpan<byte> Next()
    {
        int wanted = (int)Math.Min(PieceOctets, length - Read);
        int read = wanted == 0 ? 0 : Disk.ReadAt(file, offset + Read, _buffer.AsSpan(0, wanted));
        Read += read;
        return _buffer.AsSpan(0, read);
    }

    /// <inheritdoc/>
    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);
}
