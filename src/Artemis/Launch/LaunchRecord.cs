using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// The launch record, which jacket-run writes and reads. A program that becomes another one (exec) is started again as
/// what it became: then the record is written anew from its HELLO; the limits stay.
/// </summary>
internal static class LaunchRecord
{
    private const int HeadOctets = 24;
    private const int LimitOctets = 16;
    private const int StackLimitAt = HeadOctets + (3 * LimitOctets); // RLIMIT_STACK

    internal static void Rewrite(string path, Hello hello) => Write(
        path,
        Changed(path, FileNames.Octets(hello.Exe), FileNames.Octets(hello.Cwd), hello.Arguments, hello.Environment));

    /// <summary>Back to what a checkpoint says: the program may have become another one since.</summary>
    /// <param name="path">The record.</param>
    /// <param name="start">SECTION_START; older jackets have left it empty.</param>
    internal static void Rewrite(string path, ReadOnlySpan<byte> start)
    {
        if (start.IsEmpty)
        {
            return;
        }

        StartHead head = MemoryMarshal.Read<StartHead>(start);
        using BinaryReader strings = new(new MemoryStream(start[Marshal.SizeOf<StartHead>()..].ToArray()));
        byte[] octets = Changed(
            path, Next(head.ExeLength)[..^1], Next(head.CwdLength)[..^1], Next(head.ArgumentsLength),
            Next(head.EnvironmentLength));
        BinaryPrimitives.WriteUInt64LittleEndian(octets.AsSpan(StackLimitAt), head.StackLimit);
        if (!octets.AsSpan().SequenceEqual(File.ReadAllBytes(path)))
        {
            Write(path, octets);
        }

        byte[] Next(uint length) => strings.ReadBytes((int)length);
    }

    private static byte[] Changed(string path, byte[] exe, byte[] cwd, byte[] allArguments, byte[] allVariables)
    {
        byte[] old = File.ReadAllBytes(path);
        uint limits = BinaryPrimitives.ReadUInt32LittleEndian(old.AsSpan(16));
        int kept = HeadOctets + (int)(limits * LimitOctets);
        using MemoryStream record = new();
        using BinaryWriter writer = new(record);
        writer.Write(old.AsSpan(0, kept));
        Write(writer, exe);
        Write(writer, cwd);
        List<byte[]> arguments = Split(allArguments);
        List<byte[]> environment = Split(allVariables);
        arguments.ForEach(one => Write(writer, one));
        environment.ForEach(one => Write(writer, one));
        writer.Flush();
        byte[] octets = record.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(octets.AsSpan(8), (uint)arguments.Count);
        BinaryPrimitives.WriteUInt32LittleEndian(octets.AsSpan(12), (uint)environment.Count);
        return octets;
    }

    /// <summary>Puts a whole record in the place of the one that is there; it may hold secrets.</summary>
    internal static void Write(string path, byte[] octets)
    {
        string draft = path + ".fresh";
        File.WriteAllBytes(draft, octets);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(draft, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        File.Move(draft, path, overwrite: true);
    }

    private static void Write(BinaryWriter writer, byte[] text)
    {
        writer.Write(text.Length);
        writer.Write(text);
    }

    /// <summary>Strings that each end with NUL; an empty one is one too.</summary>
    private static List<byte[]> Split(byte[] octets)
    {
        List<byte[]> all = [];
        for (int at = 0; at < octets.Length;)
        {
            int end = Array.IndexOf(octets, (byte)0, at);
            end = end < 0 ? octets.Length : end;
            all.Add(octets[at..end]);
            at = end + 1;
        }

        return all;
    }
}
