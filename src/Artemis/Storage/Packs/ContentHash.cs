using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Hashes the content of files. The process remembers each result until the file changes, so a failover does not read
/// again what the trial restore has read.
/// </summary>
internal static class ContentHash
{
    private const int Page = JacketProtocol.PageBytes;
    private const int PieceBytes = 128 << 10;
    private const int RememberedMax = 1 << 16;

    private static readonly ConcurrentDictionary<Subject, StrongBox<FileKey>> Remembered = new();

    /// <summary>Receives a block that is not all zeros.</summary>
    internal delegate void BlockSink(long offset, ReadOnlySpan<byte> block, UInt128 hash);

    /// <summary>The hash of a file's first bytes.</summary>
    internal static FileKey Of(SafeFileHandle file, FileState state, long length)
    {
        if (Remembered.TryGetValue(new Subject(state, length), out StrongBox<FileKey>? known))
        {
            return known.Value;
        }

        bool isSettled = FileClock.IsOver(state.ChangedNs, FileClock.NowNs);
        FileKey hash = Read(file, length, null);
        if (isSettled)
        {
            Remember(state, length, hash);
        }

        return hash;
    }

    internal static void Remember(FileState state, long length, FileKey hash)
    {
        if (Remembered.Count >= RememberedMax)
        {
            Remembered.Clear();
        }

        Remembered[new Subject(state, length)] = new StrongBox<FileKey>(hash);
    }

    /// <summary>Reads the file in any case. Holes and blocks of zeros give the same hash.</summary>
    internal static FileKey Read(SafeFileHandle file, long length, BlockSink? sink)
    {
        using IMemoryOwner<byte> piece = MemoryPool<byte>.Shared.Rent(PieceBytes);
        Span<UInt128> chain = [(ulong)length, 0, 0];
        foreach ((long start, long end) in FileRanges.DataOf(file, length))
        {
            for (long at = start; at < end; at += PieceBytes)
            {
                int wanted = (int)Math.Min(PieceBytes, end - at);
                Span<byte> bytes = piece.Memory.Span[..(int)FileVersion.EndOf(wanted)];
                bytes[FileRanges.Fill(file, bytes[..wanted], at)..].Clear();
                Add(chain, at, bytes, sink);
            }
        }

        return new FileKey((ulong)(chain[0] >> 64), (ulong)chain[0]);
    }

    private static void Add(Span<UInt128> chain, long offset, ReadOnlySpan<byte> bytes, BlockSink? sink)
    {
        for (; !bytes.IsEmpty; bytes = bytes[Page..], offset += Page)
        {
            if (bytes[..Page].ContainsAnyExcept((byte)0))
            {
                (chain[1], chain[2]) = ((ulong)offset, PageHash.Of(bytes[..Page]));
                chain[0] = PageHash.Of(MemoryMarshal.AsBytes(chain));
                sink?.Invoke(offset, bytes[..Page], chain[2]);
            }
        }
    }

    private sealed record Subject(FileState State, long Length);
}
