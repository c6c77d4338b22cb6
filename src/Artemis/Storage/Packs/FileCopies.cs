using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Finds a packed file on this machine for a restart. That is the installed file if it has the same content, and
/// otherwise a copy at HASH/ORIGINAL-PATH in a directory of the group. An installed file is never changed.
/// </summary>
internal sealed class FileCopies(GroupFolder folder, SegmentStore segments)
{
    private const string Marker = "/program-files/";
    private const int HashDigits = 32;

    /// <summary>A restart or a trial restore that runs at the same time may have made it.</summary>
    private static readonly TimeSpan KeptUnused = TimeSpan.FromMinutes(10);

    private string Root => folder.Root + Marker;

    /// <summary>The original path of a copy. Any other path is returned as it is.</summary>
    internal static string OriginOf(string path)
    {
        int at = path.IndexOf(Marker, StringComparison.Ordinal), end = at + Marker.Length + HashDigits;
        return at >= 0 && end < path.Length && path[end] == '/' ? path[end..] : path;
    }

    /// <summary>A temporary file is put back at its path, since the program may open or remove it by that.</summary>
    internal void RecreateIfTemporary(PackedFile file)
    {
        if (!file.Use.HasFlag(FileUse.Executed) && SystemPaths.IsTemporary(file.Path)
            && FileState.Under(file.Path) is null)
        {
            try
            {
                Write(file, file.Path);
            }
            catch (IOException)
            {
                // The program gets a copy in the group's directory instead.
            }
        }
    }

    /// <summary>The path that the restart opens.</summary>
    /// <exception cref="IOException">A copy is needed, and cannot be written.</exception>
    /// <exception cref="InvalidDataException">A copy is needed, and its pack is damaged.</exception>
    internal string Provide(PackedFile file)
    {
        if (Serves(file.Path, file))
        {
            return file.Path;
        }

        string copy = DirectoryOf(file) + Path.GetFullPath(file.Path);
        if (!Serves(copy, file))
        {
            Write(file, copy);
            ContentHash.Remember(FileState.Under(copy).GetValueOrDefault(), file.Stamp.Size, file.Content);
        }

        Directory.SetLastWriteTimeUtc(DirectoryOf(file), DateTime.UtcNow);
        return copy;
    }

    /// <summary>Removes the copies that a checkpoint does not need. The program must not be running here.</summary>
    internal void KeepOnly(FileManifest manifest)
    {
        string[] all = Directory.Exists(Root) ? Directory.GetDirectories(Root) : [];
        foreach (string unused in all.Except(manifest.Files.Select(DirectoryOf)))
        {
            if (Directory.GetLastWriteTimeUtc(unused) < DateTime.UtcNow - KeptUnused)
            {
                NamedFiles.RemoveTree(unused);
            }
        }
    }

    /// <summary>
    /// A data file that another program has changed in place or appended to serves too: without the restart, the
    /// program would have seen those changes.
    /// </summary>
    private static bool Serves(string path, PackedFile packed)
    {
        using SafeFileHandle? file = NamedFiles.OpenPlain(path, out FileState state);
        if (file is null || (packed.Use.HasFlag(FileUse.Executed) && !NamedFiles.MayBeExecuted(file)))
        {
            return false;
        }

        bool isData = (packed.Use & (FileUse.MappedPrivate | FileUse.Executed)) == 0 && !IsCode(file);
        bool isSameFile = state.Key == packed.Stamp.Key && state.Id.BornNs == packed.BornNs && packed.BornNs != 0;
        long size = packed.Stamp.Size;
        return (isData && isSameFile && (packed.Use == FileUse.Open || state.Size >= size))
            || ((isData ? state.Size >= size : state.Size == size)
                && ContentHash.Of(file, state, size) == packed.Content);
    }

    /// <summary>ELF files, .NET assemblies, and Java's archives and module images.</summary>
    private static bool IsCode(SafeFileHandle file)
    {
        Span<byte> start = stackalloc byte[4];
        return start[..FileRanges.Fill(file, start, 0)] is [0x7F, 0x45, 0x4C, 0x46] or [0x4D, 0x5A, ..]
            or [0x50, 0x4B, 3, 4] or [0xDA, 0xDA, 0xFE, 0xCA];
    }

    private string DirectoryOf(PackedFile file) => $"{Root}{file.Content.Device:x16}{file.Content.Inode:x16}";

    private void Write(PackedFile file, string path) =>
        FileRestore.Anew(FilePacks.ImageOf(file, segments), segments, path, file.Stamp.WrittenNs);
}
