using Ccr.Protocol;

namespace Ccr.Artemis;

/// <summary>Decides which paths are neither below --files nor ignored. Symbolic links are resolved once.</summary>
internal sealed class UncoveredPaths(GroupFolder folder, GroupSettings settings)
{
    private const int QuotedMax = 5;

    private string[] Files => field ??= Resolved([.. settings.Files ?? [], SystemPaths.ParentOf(folder.GroupRoot)]);

    private string[] Ignored => field ??= Resolved(settings.Ignored ?? []);

    /// <summary>The first few paths, for a message.</summary>
    internal static string Quoted(IReadOnlyCollection<string> paths) =>
        string.Join(", ", paths.Order(StringComparer.Ordinal).Take(QuotedMax).Select(one => $"'{Printable.Of(one)}'"))
        + (paths.Count > QuotedMax ? $" and {paths.Count - QuotedMax} more" : "");

    /// <summary>Python's bytecode cache belongs to each machine's installation.</summary>
    internal bool Contains(string path) => !IsIn(path, Files) && !IsIgnored(path) && !SystemPaths.IsVirtual(path)
        && !path.Contains("/__pycache__", StringComparison.Ordinal);

    internal bool IsIgnored(string path) => IsIn(path, Ignored);

    /// <summary>Whether --ignore has exactly this path.</summary>
    internal bool IsNamed(string path) => Ignored.Contains(path);

    private static bool IsIn(string path, string[] roots) => Array.Exists(roots, root => SystemPaths.IsIn(path, root));

    private static string[] Resolved(IReadOnlyList<string> paths) =>
        [.. paths.Select(Path.TrimEndingDirectorySeparator).Union(paths.Select(NamedFiles.RealPath))];
}
