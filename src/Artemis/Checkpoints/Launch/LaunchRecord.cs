using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// Updates the launch record, which jacket-run writes and reads. After an exec, the record is rewritten from the new
/// HELLO, so that a restart starts the new program. The resource limits stay.
/// </summary>
internal static class LaunchRecord
{
    private const int HeadBytes = 24;
    private const int LimitBytes = 16;
    private const int StackLimitAt = HeadBytes + (3 * LimitBytes); // RLIMIT_STACK

    internal static void Rewrite(string path, Hello hello) => Write(
        path,
        Changed(path, FileNames.Octets(hello.Exe), FileNames.Octets(hello.Cwd), hello.Arguments, hello.Environment));

    /// <summary>Resets the record to that of a checkpoint: the program may have called exec since.</summary>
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
        byte[] bytes = Changed(
            path, Next(head.ExeLength)[..^1], Next(head.CwdLength)[..^1], Next(head.ArgumentsLength),
            Next(head.EnvironmentLength));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(StackLimitAt), head.StackLimit);
        if (!bytes.AsSpan().SequenceEqual(File.ReadAllBytes(path)))
        {
            Write(path, bytes);
        }

        byte[] Next(uint length) => strings.ReadBytes((int)length);
    }

    private static byte[] Changed(string path, byte[] exe, byte[] cwd, byte[] allArguments, byte[] allVariables)
    {
        byte[] old = File.ReadAllBytes(path);
        uint limits = BinaryPrimitives.ReadUInt32LittleEndian(old.AsSpan(16));
        int kept = HeadBytes + (int)(limits * LimitBytes);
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
        byte[] bytes = record.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), (uint)arguments.Count);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), (uint)environment.Count);
        return bytes;
    }

    /// <summary>Puts a whole record in the place of the one that is there; it may hold secrets.</summary>
    internal static void Write(string path, byte[] bytes) =>
        DurableFile.Replace(path, bytes, UnixFileMode.UserRead | UnixFileMode.UserWrite);

    private static void Write(BinaryWriter writer, byte[] text)
    {
        writer.Write(text.Length);
        writer.Write(text);
    }

    /// <summary>Strings that each end with NUL; an empty one is one too.</summary>
    private static List<byte[]> Split(byte[] bytes)
    {
        List<byte[]> all = [];
        for (int at = 0; at < bytes.Length;)
        {
            int end = Array.IndexOf(bytes, (byte)0, at);
            end = end < 0 ? bytes.Length : end;
            all.Add(bytes[at..end]);
            at = end + 1;
        }

        return all;
    }
}
