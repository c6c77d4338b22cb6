using System.Buffers;

namespace Ccr.Artemis;

/// <summary>
/// A small segment in memory, whose durable copy is in the <see cref="CommitLog"/>. Most are compacted away before
/// they need a file of their own. It can be read while it moves to one.
/// </summary>
internal sealed class SegmentBuffer(long id, int capacity) : IStoreFile
{
    private readonly Lock _lock = new();
    private readonly Lock _moving = new();
    private byte[]? _bytes = ArrayPool<byte>.Shared.Rent(capacity);
    private IStoreFile? _file;

    public long Length { get; private set; }

    internal long Id => id;

    /// <summary>False once it has a file, or was removed.</summary>
    internal bool IsInMemory => Volatile.Read(ref _bytes) is not null;

    internal bool HasFile => Volatile.Read(ref _file) is not null;

    private byte[] Bytes => _bytes ?? throw new ObjectDisposedException(SegmentFile.NameOf(id));

    public void ReadAt(long offset, Span<byte> bytes)
    {
        lock (_lock)
        {
            if (_file is null)
            {
                ReadOnlySpan<byte> content = offset >= 0 && offset <= Length - bytes.Length
                    ? Bytes.AsSpan((int)offset, bytes.Length)
                    : throw new EndOfStreamException($"Segment {id} ends at {Length}, but byte {offset} is needed.");
                content.CopyTo(bytes);
                return;
            }
        }

        _file.ReadAt(offset, bytes);
    }

    public void WriteAt(long offset, ReadOnlySpan<byte> bytes)
    {
        SetLength(Math.Max(Length, offset + bytes.Length));
        bytes.CopyTo(Bytes.AsSpan((int)offset));
    }

    public void SetLength(long length)
    {
        if (length > Bytes.Length)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(checked((int)length));
            Bytes.AsSpan(0, (int)Length).CopyTo(larger);
            Replace(larger);
        }

        Length = length;
    }

    public void Flush() => throw new NotSupportedException("A segment in memory must be logged or moved to a file.");

    /// <summary>Writes its file, unless it has one or was removed. The caller flushes the directory.</summary>
    internal void MoveTo(IStoreDirectory directory, bool flush = true)
    {
        lock (_moving)
        {
            if (!IsInMemory)
            {
                return;
            }

            string draft = SegmentFile.DraftNameOf(id);
            IStoreFile file = directory.Create(draft);
            try
            {
                file.WriteAt(0, Bytes.AsSpan(0, (int)Length));
                if (flush)
                {
                    file.Flush();
                }

                directory.Rename(draft, SegmentFile.NameOf(id));
            }
            catch
            {
                file.Dispose();
                directory.Remove(draft);
                throw;
            }

            Volatile.Write(ref _file, file);
            Replace(null);
        }
    }

    public void Dispose()
    {
        lock (_moving)
        {
            Replace(null);
            _file?.Dispose();
        }
    }

    private void Replace(byte[]? bytes)
    {
        lock (_lock)
        {
            if (Interlocked.Exchange(ref _bytes, bytes) is { } old)
            {
                ArrayPool<byte>.Shared.Return(old);
            }
        }
    }
}
