namespace Ccr.Artemis;

/// <summary>
/// Recognizes the directories that are never part of --files: those of nodes, their keys, and groups. A restart would
/// take a log back, or copy keys to another machine. They are recognized by their content, so that neither a symbolic
/// link nor another machine's layout hides one.
/// </summary>
internal static class ReservedDirectories
{
    internal const string ManagerLock = "manager.lock";

    /// <summary>A directory is reserved if it has both entries of a pair.</summary>
    private static readonly (string One, string Other)[] Marks =
    [
        (ManagerLock, "manager.pid"), ("location.lock", "location.pid"), ("files.lock", "files-state"),
        ("files-state", "log"), ("tls", "tls/application.key"), ("node.key", "application.key"),
        (GroupSettings.FileName, "segments"), ("server-name", "segments"),
    ];

    private static readonly string[] InNode = ["log", "tls", "files", "files-state", "trace", "artemis-witness"];

    /// <param name="directory">Its path.</param>
    /// <param name="names">Its entries. An ordinary directory then costs no system call.</param>
    internal static bool Is(string directory, List<string> names) =>
        Marks.Any(mark => names.Contains(mark.One) && Exists(Path.Combine(directory, mark.Other)));

    /// <summary>Why these directories cannot be given to --files, or null.</summary>
    /// <param name="files">Full paths.</param>
    /// <param name="own">The group's own directory, which may not exist yet.</param>
    internal static string? Objection(IReadOnlyList<string> files, string own) => files
        .Where(path => (path + "/").StartsWith(Path.GetDirectoryName(own) + "/", StringComparison.Ordinal)
            || Is(path, Exists) || IsInside(path))
        .Select(path =>
            $"--files cannot include '{path}', which belongs to a Ccr node or to a group's checkpoints. Keep the "
            + "program's files in a directory of their own.")
        .FirstOrDefault();

    /// <summary>
    /// Removes from a checkpoint what --files would restore into or over a reserved directory. The other machine may
    /// have had ordinary files there, and release 0.2.0 captured reserved directories too.
    /// </summary>
    /// <param name="image">The checkpoint.</param>
    /// <param name="roots">The directories of --files.</param>
    /// <param name="found">The reserved directories below them on this machine.</param>
    internal static void DropFrom(CheckpointImage image, IReadOnlyList<string> roots, List<string> found)
    {
        HashSet<string> stored = [.. image.Files.Values.Select(file => file.Version.Path)];
        HashSet<string> embedded = [.. Embedded(image.Files.Values.Select(file => file.Version))];
        Dictionary<string, bool> known = [];
        foreach (FileImage file in image.Files.Values.Where(one => one.IsOrdinary || one.IsShape).ToArray())
        {
            string path = file.Version.Path.Split('\0')[0];
            bool isDirectory = file.IsShape && path == file.Version.Path;
            if (file.Version.Capture == 0 && (IsCovered(isDirectory ? path : Path.GetDirectoryName(path))
                || (!isDirectory && found.Any(one => IsBelow(one + "/", path)))))
            {
                image.Files.Remove(file.Version.Key);
            }
        }

        bool IsCovered(string? directory) => directory is not null && (known.TryGetValue(directory, out bool covered)
            ? covered
            : known[directory] = roots.Any(root => IsBelow(directory, root))
                && (IsCovered(Path.GetDirectoryName(directory))
                    || (!embedded.Contains(directory) && (Is(directory, Exists) || Is(directory, stored.Contains)))));
    }

    /// <summary>The data directories of managers that run inside the group. They are the program's own state.</summary>
    internal static IEnumerable<string> Embedded(IEnumerable<FileVersion> files) => files
        .Where(file => file.Capture > 0 && file.Path.EndsWith("/" + ManagerLock, StringComparison.Ordinal))
        .Select(file => Path.GetDirectoryName(file.Path)!);

    private static bool Is(string directory, Func<string, bool> exists) =>
        Marks.Any(mark => exists(Path.Combine(directory, mark.One)) && exists(Path.Combine(directory, mark.Other)));

    /// <summary>Whether a directory is one of a node's own, or below one. ".." follows the real hierarchy.</summary>
    private static bool IsInside(string path) =>
        FileState.Behind(path) is { } self && FileState.Behind(path + "/..") is { } parent && parent.Key != self.Key
        && ((Is(path + "/..", Exists) && InNode.Any(name => FileState.Behind($"{path}/../{name}")?.Key == self.Key))
            || IsInside(path + "/.."));

    private static bool IsBelow(string path, string directory) =>
        path.StartsWith(directory.TrimEnd('/') + "/", StringComparison.Ordinal);

    private static bool Exists(string path) => FileState.Under(path) is not null;
}
