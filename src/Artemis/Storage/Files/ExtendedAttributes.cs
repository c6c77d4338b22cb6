namespace Ccr.Artemis;

/// <summary>
/// Captures and restores the "user." attributes and the POSIX ACLs of files. The others depend on the machine's
/// security policy. A file that has not changed costs no system call.
/// </summary>
internal sealed class ExtendedAttributes
{
    private const int BytesMax = 1 << 16; // of a value, and of the list of names

    private readonly byte[] _buffer = new byte[BytesMax];
    private Dictionary<FileKey, byte[]> _found = [];
    private long _readAtNs;

    /// <summary>The names and values that the last call of <see cref="Read"/> found.</summary>
    internal byte[] Of(FileKey file) => _found.GetValueOrDefault(file, []);

    /// <summary>Call it during the pause.</summary>
    internal void Read(List<(string Path, FileState State)> files, CheckpointImage? before)
    {
        Dictionary<FileKey, byte[]> found = [];
        long nowNs = FileClock.NowNs;
        foreach ((string path, FileState state) in files)
        {
            bool isKnown = FileClock.IsOver(state.ChangedNs, _readAtNs) && before?.Files.ContainsKey(state.Key) == true;
            if ((isKnown ? Of(state.Key) : At(path)) is { Length: > 0 } attributes)
            {
                found[state.Key] = attributes;
            }
        }

        (_found, _readAtNs) = (found, nowNs);
    }

    /// <summary>False if the file system or the file's owner does not allow it.</summary>
    internal bool TryRestore(string path, int rights, byte[] attributes)
    {
        if (At(path).AsSpan().SequenceEqual(attributes))
        {
            return true;
        }

        _ = Libc.chmod(path, (uint)(rights | (int)UnixFileMode.UserWrite));
        bool isRestored = NamesAt(path).All(name => Libc.lremovexattr(path, name) == 0);
        using BinaryReader reader = new(new MemoryStream(attributes));
        while (reader.BaseStream.Position < attributes.Length)
        {
            (string name, byte[] value) = (reader.ReadPath(), reader.ReadCounted());
            value = PosixAcl.IsAttribute(name) ? PosixAcl.ToKernel(value) : value;
            isRestored &= Libc.lsetxattr(path, name, value, value.Length, 0) == 0;
        }

        _ = Libc.chmod(path, (uint)rights);
        return isRestored;
    }

    /// <summary>ACLs come last, because they can take away the permission to set the others.</summary>
    private string[] NamesAt(string path) => (int)Libc.llistxattr(path, _buffer, BytesMax) is > 0 and int length
        ? [.. FileNames.Read(_buffer.AsSpan(0, length)).Split('\0')
            .Where(name => name.StartsWith("user.", StringComparison.Ordinal) || PosixAcl.IsAttribute(name))
            .OrderBy(PosixAcl.IsAttribute).ThenBy(name => name, StringComparer.Ordinal)]
        : [];

    private byte[] At(string path)
    {
        MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        foreach (string name in NamesAt(path))
        {
            if ((int)Libc.lgetxattr(path, name, _buffer, BytesMax) is >= 0 and int length)
            {
                byte[] value = _buffer[..length];
                writer.WritePath(name);
                writer.WriteCounted(PosixAcl.IsAttribute(name) ? PosixAcl.FromKernel(value) : value);
            }
        }

        return bytes.ToArray();
    }
}
