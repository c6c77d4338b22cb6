using Microsoft.Win32.SafeHandles;

namespace Ccr.FileServer.Redo;

/// <summary>Writes and flushes served files. Tests put a disk in its place that loses what was not flushed.</summary>
internal class FileWriter
{
    internal virtual void WriteAt(SafeFileHandle file, long offset, ReadOnlySpan<byte> octets, string name) =>
        Disk.WriteAt(file, offset, octets, name);

    internal virtual void Force(SafeFileHandle file, string name) => Disk.Force(file, name);
}
