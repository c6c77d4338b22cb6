namespace Ccr.Artemis;

/// <summary>
/// The memory of one process in a checkpoint. Writes change copies of its pages, and never the checkpoint itself.
/// </summary>
/// <param name="image">The checkpoint.</param>
/// <param name="segments">Where its pages are.</param>
/// <param name="start">The address under which the checkpoint stores this process's address 0.</param>
internal sealed class ProcessMemory(CheckpointImage image, SegmentStore segments, ulong start)
{
    private const int Page = JacketProtocol.PageBytes;

    /// <summary>The pages that were written, by address.</summary>
    internal SortedDictionary<ulong, byte[]> Written { get; } = [];

    /// <summary>A page that the checkpoint does not store reads as zeros.</summary>
    /// <exception cref="InvalidDataException">A stored page cannot be read.</exception>
    internal byte[] Read(ulong address, int length)
    {
        byte[] bytes = new byte[length];
        for (int done = 0, part; done < length; done += part)
        {
            int offset = (int)((address + (ulong)done) % Page);
            part = Math.Min(length - done, Page - offset);
            PageAt(address + (ulong)done - (ulong)offset).AsSpan(offset, part).CopyTo(bytes.AsSpan(done));
        }

        return bytes;
    }

    internal void Write(ulong address, ReadOnlySpan<byte> bytes)
    {
        for (int done = 0, part; done < bytes.Length; done += part)
        {
            int offset = (int)((address + (ulong)done) % Page);
            ulong page = address + (ulong)done - (ulong)offset;
            part = Math.Min(bytes.Length - done, Page - offset);
            bytes.Slice(done, part).CopyTo((Written[page] = PageAt(page)).AsSpan(offset));
        }
    }

    private byte[] PageAt(ulong address)
    {
        if (Written.TryGetValue(address, out byte[]? written))
        {
            return written;
        }

        byte[] page = new byte[Page];
        return address >= MemberHead.SlotBytes || !image.Pages.TryGetValue(start + address, out PageEntry entry)
            || entry.Place.IsZero || segments.TryRead(entry.Place, page)
            ? page
            : throw new InvalidDataException($"Page {address:x} of checkpoint {image.Number} cannot be read.");
    }
}
