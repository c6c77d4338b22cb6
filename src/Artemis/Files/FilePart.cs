using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Room for what was read of files while the program stood: memory, and where that is too little, a file without a name
/// in the group's folder.
/// </summary>
internal sealed class PartRoom(string folder) : IDisposable
{
    private const long MemoryMost = 256L << 20;

    private readonly Lock _lock = new();
    private long _inMemory;
    private SafeFileHandle? _spool;
    private long _spooled;

    /// <summary>Takes octets over: a multiple of a page.</summary>
    internal FilePart Take(long offset, ReadOnlySpan<byte> octets)
    {
        using Lock.Scope held = _lock.EnterScope();
        if (_inMemory + octets.Length <= MemoryMost)
        {
            _inMemory += octets.Length;
            return new FilePart(offset, octets.ToArray());
        }

        _spool ??= Open(Path.Combine(folder, "spool"));
        RandomAccess.Write(_spool, octets, _spooled);
        FilePart part = new(offset, octets.Length, _spool, _spooled);
        _spooled += octets.Length;
        return part;
    }

    public void Dispose() => _spool?.Dispose();

    private static SafeFileHandle Open(string path)
    {
        SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite);
        File.Delete(path);
        return file;
    }
}

/// <summary>A part of a file, which begins at a page and is filled up to one with zeros.</summary>
internal sealed class FilePart
{
    private readonly byte[]? _octets;
    private readonly SafeFileHandle? _spool;
    private readonly long _at;

    internal FilePart(long offset, byte[] octets)
    {
        Offset = offset;
        Length = octets.Length;
        _octets = octets;
    }

    internal FilePart(long offset, int length, SafeFileHandle spool, long at)
    {
        Offset = offset;
        Length = length;
        _spool = spool;
        _at = at;
    }

    internal long Offset { get; }

    internal int Length { get; }

    internal byte[] Read()
    {
        if (_octets is not null)
        {
            return _octets;
        }

        byte[] octets = new byte[Length];
        for (int got = 0; got < Length;)
        {
            int read = RandomAccess.Read(_spool!, octets.AsSpan(got), _at + got);
            got += read > 0 ? read : throw new EndOfStreamException("The copy of the program's files is gone.");
        }

        return octets;
    }
}
