using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// The tmpfs file into which a jacket copies pages during the pause. Its memory is allocated in advance, because
/// copying into fresh pages takes five times as long.
/// </summary>
internal sealed unsafe class Slab : IPageMemory, IDisposable
{
    private const int Remembered = 16;

    private readonly SafeFileHandle _file;
    private readonly string _ownPath;
    private readonly Queue<long> _recent = new();
    private readonly long _warmMin;
    private byte* _memory;
    private long _mapped;

    private Slab(string path, string ownPath, SafeFileHandle file, long warmMin)
    {
        _ownPath = ownPath;
        _warmMin = warmMin;
        Path = path;
        _file = file;
    }

    /// <summary>Where the jacket finds it.</summary>
    internal string Path { get; }

    /// <summary>Creates a slab.</summary>
    /// <param name="path">Where the jacket finds it.</param>
    /// <param name="ownPath">Where this process does.</param>
    /// <param name="warmMin">So many bytes are always set up.</param>
    internal static Slab Create(string path, string ownPath, long warmMin)
    {
        FileStreamOptions options = new()
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        Slab slab = new(path, ownPath, new FileStream(ownPath, options).SafeFileHandle, warmMin);
        try
        {
            slab.Warm(warmMin);
            return slab;
        }
        catch
        {
            slab.Dispose();
            throw;
        }
    }

    /// <summary>Leaves bytes for the jacket at the start. The next checkpoint overwrites them.</summary>
    internal void Put(ReadOnlySpan<byte> bytes) => RandomAccess.Write(_file, bytes, 0);

    /// <summary>Maps what a checkpoint has put there.</summary>
    internal void Map(long length)
    {
        if (length > RandomAccess.GetLength(_file))
        {
            throw new InvalidDataException(
                $"The jacket reports {length} bytes written, but the slab has {RandomAccess.GetLength(_file)}.");
        }

        if (length <= _mapped)
        {
            return;
        }

        Unmap();
        nint at = Libc.mmap(0, (nuint)length, Libc.ProtRead, Libc.MapShared, _file, 0);
        if (at == -1)
        {
            throw Libc.Error("The slab cannot be mapped", Libc.LastError);
        }

        _memory = (byte*)at;
        _mapped = length;
    }

    /// <summary>Copies the header, once the jacket has reported that it is written.</summary>
    internal byte[] HeadOf(ProgressBody told)
    {
        Map((long)told.SlabLength);
        return new SlabView(At(0, (int)Math.Min(told.SlabLength, int.MaxValue))).Bytes.ToArray();
    }

    public ReadOnlySpan<byte> At(long offset, int length) => offset >= 0 && length <= _mapped - offset
        ? new ReadOnlySpan<byte>(_memory + offset, length)
        : throw new InvalidDataException($"Byte {offset} lies outside the slab of {_mapped}.");

    /// <summary>
    /// A checkpoint is over: keeps twice what the largest of the last ones needed, and gives the rest back.
    /// </summary>
    internal void Used(long length, bool full)
    {
        if (!full)
        {
            _recent.Enqueue(length);
            if (_recent.Count > Remembered)
            {
                _recent.Dequeue();
            }
        }

        long wanted = Math.Max(_warmMin, 2 * _recent.DefaultIfEmpty(0).Max());
        long now = RandomAccess.GetLength(_file);
        if (now > 2 * wanted)
        {
            Unmap();
            if (Libc.ftruncate(_file, wanted) != 0)
            {
                throw Libc.Error("The slab cannot be truncated", Libc.LastError);
            }
        }
        else if (now < wanted)
        {
            Warm(wanted);
        }
    }

    public void Dispose()
    {
        Unmap();
        _file.Dispose();
        File.Delete(_ownPath);
    }

    private void Warm(long length)
    {
        if (Libc.fallocate(_file, 0, 0, length) != 0)
        {
            throw Libc.Error($"There is no space for a slab of {length} bytes in memory", Libc.LastError);
        }
    }

    private void Unmap()
    {
        if (_memory is not null)
        {
            _ = Libc.munmap((nint)_memory, (nuint)_mapped);
            _memory = null;
            _mapped = 0;
        }
    }
}
