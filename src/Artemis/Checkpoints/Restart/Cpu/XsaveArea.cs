using System.Buffers.Binary;
using System.Runtime.Intrinsics.X86;

namespace Ccr.Artemis;

/// <summary>
/// The floating-point and vector registers in a signal frame, in the standard format of XSAVE. Its size and some of its
/// offsets depend on the CPU. The kernel restores the registers correctly only from the layout of the CPU it runs on.
/// </summary>
/// <param name="Bytes">The area, and the kernel's end mark.</param>
internal sealed record XsaveArea(byte[] Bytes)
{
    /// <summary>The bit of XCR0 for AMX tiles. Only a process that has asked for them has them in its frames.</summary>
    internal const uint TileData = 1 << 18;

    /// <summary>The bits of XCR0 for other register sets.</summary>
    internal const uint Mpx = 3 << 3, ProtectionKeys = 1 << 9, TileSettings = 1 << 17;

    private const uint StartMark = 0x46505853, EndMark = 0x46505845; // FP_XSTATE_MAGIC1 and FP_XSTATE_MAGIC2
    private const int StartMarkAt = 464, TotalSizeAt = 468, FeaturesAt = 472, SizeAt = 480; // struct _fpx_sw_bytes
    private const int InUseAt = 512; // XSTATE_BV
    private const int MinimumSize = 576, MaximumSize = 1 << 16;

    // The AVX-512 registers and the protection keys form one block. AMD leaves no gap for MPX before it.
    private const int AmdBlockAt = 832, IntelBlockAt = 1088, Avx512Bytes = 1600, BlockBytes = Avx512Bytes + 8;

    /// <summary>The registers that it has room for, as bits of XCR0.</summary>
    internal uint Features => BitConverter.ToUInt32(Bytes, FeaturesAt);

    /// <summary>
    /// Those that the program can have used. A group gets no protection key, Linux has dropped MPX, and the settings of
    /// AMX tiles mean nothing without the tiles.
    /// </summary>
    internal uint Needed => Features & ~(ProtectionKeys | Mpx | ((Features & TileData) == 0 ? TileSettings : 0));

    internal int Size => Bytes.Length - sizeof(uint);

    /// <summary>The size on this CPU of an area for all enabled registers among these features.</summary>
    internal static int SizeHere(uint features)
    {
        (int supported, int enabledSize, _, _) = X86Base.CpuId(0xD, 0);
        return Enumerable.Range(2, 30).Where(bit => (((uint)supported & features) >> bit & 1) != 0)
            .Select(bit => X86Base.CpuId(0xD, bit)).Select(component => component.Ebx + component.Eax)
            .Where(end => end <= enabledSize).Append(MinimumSize).Max();
    }

    /// <summary>Null if the address has no complete area.</summary>
    internal static XsaveArea? Read(ProcessMemory memory, ulong address)
    {
        byte[] start = memory.Read(address, MinimumSize);
        int size = BitConverter.ToInt32(start, SizeAt);
        if (BitConverter.ToUInt32(start, StartMarkAt) != StartMark || size is < MinimumSize or > MaximumSize)
        {
            return null;
        }

        byte[] bytes = memory.Read(address, size + sizeof(uint));
        return BitConverter.ToUInt32(bytes, size) == EndMark ? new XsaveArea(bytes) : null;
    }

    /// <summary>The same registers in the layout of a CPU whose areas have the given size.</summary>
    internal XsaveArea Convert(int size)
    {
        byte[] converted = new byte[size + sizeof(uint)];
        (int from, int to) = (BlockAt(Size), BlockAt(size));
        Bytes.AsSpan(0, Math.Min(Math.Min(Size, size), from == to ? size : AmdBlockAt)).CopyTo(converted);
        if (from != to && Math.Min(BlockBytes, Math.Min(Size - from, size - to)) is > 0 and int length)
        {
            Bytes.AsSpan(from, length).CopyTo(converted.AsSpan(to));
        }

        BinaryPrimitives.WriteInt32LittleEndian(converted.AsSpan(TotalSizeAt), converted.Length);
        BinaryPrimitives.WriteInt32LittleEndian(converted.AsSpan(SizeAt), size);
        BinaryPrimitives.WriteUInt32LittleEndian(converted.AsSpan(size), EndMark);
        return new XsaveArea(converted);
    }

    /// <summary>Drops the registers that a CPU lacks. XRSTOR faults if one of them is marked as in use.</summary>
    internal XsaveArea Within(uint processor)
    {
        byte[] bytes = [.. Bytes];
        foreach (int at in (int[])[FeaturesAt, InUseAt])
        {
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(at), BitConverter.ToUInt32(bytes, at) & processor);
        }

        return new XsaveArea(bytes);
    }

    /// <summary>A frame does not name its CPU's vendor, but no Intel CPU has these two sizes.</summary>
    private static int BlockAt(int size) =>
        size is AmdBlockAt + Avx512Bytes or AmdBlockAt + BlockBytes ? AmdBlockAt : IntelBlockAt;
}
