using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// What a file was when its update was promised: the ready record holds it, so that recovery can tell the file from
/// another (SEM-20).
/// </summary>
/// <param name="Exists">False: there was no file.</param>
/// <param name="Inode">
/// Its inode, for people who look into an image. It says nothing of the content: a copied folder has others.
/// </param>
/// <param name="Size">Its octets.</param>
/// <param name="Hash">SHA-256 of its content; empty where there was none.</param>
internal sealed record FileBase(bool Exists, ulong Inode, long Size, byte[] Hash)
{
    /// <summary>No file.</summary>
    internal static readonly FileBase Missing = new(false, 0, 0, []);

    /// <summary>What a locked file is now; null stands for none.</summary>
    internal static FileBase Of(SafeFileHandle? file) => file is not null && FileStat.Of(file) is var stat
        ? new FileBase(true, stat.Inode, stat.Size, ContentHash.Of(file))
        : Missing;

    /// <summary>True when the file holds what this one held, wherever it lies.</summary>
    internal bool IsContentOf(SafeFileHandle file) =>
        Exists && FileStat.Of(file).Size == Size && ContentHash.Of(file).AsSpan().SequenceEqual(Hash);
}

/// <summary>SHA-256, the hash of bases and images.</summary>
internal static class ContentHash
{
    internal static byte[] Of(ReadOnlySpan<byte> content) => SHA256.HashData(content);

    /// <summary>Of a whole file, which is not held in memory.</summary>
    internal static byte[] Of(SafeFileHandle file)
    {
        using FilePieces pieces = new(file);
        return Of(pieces, static _ => { });
    }

    /// <summary>Of what is left to read; each piece is shown to somebody else, too.</summary>
    internal static byte[] Of(FilePieces pieces, Action<ReadOnlySpan<byte>> look)
    {
        ReadOnlySpan<byte> piece = pieces.Next();
        look(piece);
        if (pieces.Read == pieces.Size)
        {
            return Of(piece);
        }

        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        while (!piece.IsEmpty)
        {
            hash.AppendData(piece);
            piece = pieces.Next();
            look(piece);
        }

        return hash.GetHashAndReset();
    }
}
