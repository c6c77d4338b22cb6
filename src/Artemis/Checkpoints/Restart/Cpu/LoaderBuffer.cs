using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// A buffer on the stack in which glibc saves the registers, for lazy binding or for a TLS descriptor. glibc computes
/// its size once, at the program's start. A CPU with more registers overflows it. The variable for the size has no
/// symbol, so the code that uses it is searched for.
/// </summary>
/// <param name="SizeAt">The address of that variable, relative to the start of the searched code.</param>
/// <param name="Features">The registers that are saved, as bits of XCR0.</param>
internal sealed record LoaderBuffer(long SizeAt, uint Features)
{
    private const int ChunkBytes = 1 << 20;
    private const int PrologueBytes = 128; // from the reservation up to the mask of XSAVE
    private const int GeneralRegistersBytes = 128;
    private const byte MoveToEax = 0xb8;

    /// <summary>and $-64, %rsp; sub SIZE(%rip), %rsp. Four bytes of displacement follow.</summary>
    private static ReadOnlySpan<byte> Reserve => [0x48, 0x83, 0xe4, 0xc0, 0x48, 0x2b, 0x25];

    /// <summary>xor %edx, %edx. It follows mov $FEATURES, %eax.</summary>
    private static ReadOnlySpan<byte> ClearEdx => [0x31, 0xd2];

    /// <summary>The size that is enough on this CPU.</summary>
    internal long SizeHere => (XsaveArea.SizeHere(Features) + GeneralRegistersBytes + 63) / 64 * 64;

    /// <summary>Searches the code in a range of a file.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    internal static List<LoaderBuffer> Find(string path, long offset, long length)
    {
        using SafeFileHandle file = Libc.OpenWithoutLock(path, Libc.OpenReadOnly, 0);
        List<LoaderBuffer> found = [];
        byte[] chunk = new byte[Math.Min(length, ChunkBytes) + PrologueBytes];
        for (long done = 0; done < length; done += ChunkBytes)
        {
            ReadOnlySpan<byte> code = chunk.AsSpan(0, RandomAccess.Read(file, chunk, offset + done));
            for (int at = 0, next; (next = code[at..].IndexOf(Reserve)) >= 0; at += next + Reserve.Length)
            {
                if (at + next + PrologueBytes <= code.Length
                    && Parse(code.Slice(at + next, PrologueBytes), done + at + next) is { } buffer)
                {
                    found.Add(buffer);
                }
            }
        }

        return [.. found.Distinct()];
    }

    private static LoaderBuffer? Parse(ReadOnlySpan<byte> prologue, long at)
    {
        int end = Reserve.Length + sizeof(int);
        int mask = prologue[end..].IndexOf(ClearEdx) + end - sizeof(uint);
        return mask > end && prologue[mask - 1] == MoveToEax
            ? new LoaderBuffer(
                at + end + BitConverter.ToInt32(prologue[Reserve.Length..]), BitConverter.ToUInt32(prologue[mask..]))
            : null;
    }
}
