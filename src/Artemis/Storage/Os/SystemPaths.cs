namespace Ccr.Artemis;

/// <summary>What Linux's standard directories mean for a file that a checkpoint names.</summary>
internal static class SystemPaths
{
    /// <summary>The kernel provides it.</summary>
    internal static bool IsVirtual(string path) => IsIn(path, "/proc") || IsIn(path, "/sys");

    /// <summary>A reboot or a cleanup job may remove it.</summary>
    internal static bool IsTemporary(string path) =>
        IsIn(path, "/tmp") || IsIn(path, "/var/tmp") || IsIn(path, "/run") || IsIn(path, "/var/run")
        || IsIn(path, "/dev/shm");

    /// <summary>True for the directory itself too.</summary>
    internal static bool IsIn(string path, string directory) =>
        path.StartsWith(directory, StringComparison.Ordinal)
        && (path.Length == directory.Length || path[directory.Length] == '/' || directory.EndsWith('/'));

    internal static string ParentOf(string path) => Path.GetDirectoryName(path) ?? "/";
}
