using System.Runtime.InteropServices;
using System.Runtime.InteropServices.Marshalling;
using System.Text;

namespace Ccr.Os;

/// <summary>
/// Names of files are octets, in no certain encoding. As a string, an octet that is not UTF-8 is half of a pair that
/// nothing else makes (U+DC80 to U+DCFF), so that each name comes back as it was.
/// </summary>
[CustomMarshaller(typeof(string), MarshalMode.ManagedToUnmanagedIn, typeof(FileNames))]
internal static unsafe class FileNames
{
    private const int Odd = 0xDC00;

    internal static string Read(ReadOnlySpan<byte> octets)
    {
        if (System.Text.Unicode.Utf8.IsValid(octets))
        {
            return Encoding.UTF8.GetString(octets);
        }

        StringBuilder name = new(octets.Length);
        while (octets.Length > 0)
        {
            if (Rune.DecodeFromUtf8(octets, out Rune rune, out int used) == System.Buffers.OperationStatus.Done)
            {
                name.Append(rune);
            }
            else
            {
                used = 1;
                name.Append((char)(Odd + octets[0]));
            }

            octets = octets[used..];
        }

        return name.ToString();
    }

    internal static byte[] Octets(string name)
    {
        if (Ascii.IsValid(name))
        {
            return Encoding.ASCII.GetBytes(name);
        }

        List<byte> octets = new(name.Length);
        Span<byte> encoded = stackalloc byte[4];
        for (int at = 0; at < name.Length;)
        {
            if (Rune.TryGetRuneAt(name, at, out Rune rune))
            {
                octets.AddRange(encoded[..rune.EncodeToUtf8(encoded)]);
                at += rune.Utf16SequenceLength;
            }
            else
            {
                octets.Add((byte)name[at++]);
            }
        }

        return [.. octets];
    }

    /// <summary>For the kernel, ended by NUL.</summary>
    public static byte* ConvertToUnmanaged(string? name)
    {
        byte[] octets = Octets(name ?? "");
        byte* given = (byte*)NativeMemory.Alloc((nuint)octets.Length + 1);
        octets.CopyTo(new Span<byte>(given, octets.Length));
        given[octets.Length] = 0;
        return given;
    }

    /// <summary>The kernel has read it.</summary>
    public static void Free(byte* given) => NativeMemory.Free(given);
}
