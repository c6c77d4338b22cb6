using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>The SHA-256 of a whole file, which is not held in memory.</summary>
internal static class ContentHash
{
    internal static byte[] Of(SafeFileHandle file)
    {
        using FilePieces pieces = new(file, 0, FileStat.Of(file).Size);
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (ReadOnlySpan<byte> piece = pieces.Next(); !piece.IsEmpty; piece = pieces.Next())
        {
            hash.AppendData(piece);
        }

        return hash.GetHashAndReset();
    }
}
