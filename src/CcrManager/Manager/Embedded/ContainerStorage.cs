namespace Ccr.CcrManager;

/// <summary>Finds out whether a folder goes away together with the container that this process runs in.</summary>
internal static class ContainerStorage
{
    public const string OwnLayer = "in the container's own file system, which is deleted with the container";

    private const string InContainer = "DOTNET_RUNNING_IN_CONTAINER";
    private const int LinksMax = 40;

    private static readonly string[] Files = ["/.dockerenv", "/run/.containerenv"];
    private static readonly string[] Variables = [InContainer, "KUBERNETES_SERVICE_HOST", "container"];

    /// <summary>Where it lies, as the rest of a sentence; null when nothing says that it vanishes.</summary>
    public static string? WhereVanishing(string folder)
    {
        // A machine that was built from an image can keep a container's files, so an explicit "false" overrules them.
        bool isContainer = IsOn(InContainer) != false
            && (Files.Any(File.Exists) || Variables.Any(name => IsOn(name) == true));
        try
        {
            if (!isContainer || Platform.IsPortable)
            {
                return null;
            }

            // In a Windows container a volume is a link, or another drive.
            string real = WithoutLinks(folder, LinksMax);
            return Platform.IsLinux ? WhereVanishing(real, File.ReadLines("/proc/self/mountinfo"))
                : real.StartsWith(Path.GetPathRoot(Environment.SystemDirectory)!, StringComparison.OrdinalIgnoreCase)
                    && real == Path.TrimEndingDirectorySeparator(folder) ? OwnLayer
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // without the list of mounts, a volume cannot be told from the rest
        }
    }

    /// <summary>The same by the lines of a container's mountinfo, see proc(5).</summary>
    internal static string? WhereVanishing(string folder, IEnumerable<string> mounts)
    {
        (string Source, string Point) found = ("", "");
        foreach (string line in mounts)
        {
            if (line.Split(' ') is [_, _, _, { } source, { } escaped, ..])
            {
                string point = escaped.Replace(@"\040", " ", StringComparison.Ordinal).TrimEnd('/');
                if (point.Length >= found.Point.Length
                    && (folder + "/").StartsWith(point + "/", StringComparison.Ordinal))
                {
                    found = (source, point);
                }
            }
        }

        return found.Point.Length == 0 ? OwnLayer
            : found.Source.Contains("kubernetes.io~empty-dir", StringComparison.Ordinal)
                ? "in an emptyDir, which is deleted with the pod"
            : null;
    }

    private static bool? IsOn(string variable) => Environment.GetEnvironmentVariable(variable) is [_, ..] value
        ? value.ToUpperInvariant() is not ("0" or "FALSE")
        : null;

    private static string WithoutLinks(string path, int linksLeft)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        parent = WithoutLinks(parent, linksLeft);
        path = Path.Combine(parent, Path.GetFileName(path));
        return linksLeft > 0 && new DirectoryInfo(path).LinkTarget is { } target
            ? WithoutLinks(Path.GetFullPath(target, parent), linksLeft - 1)
            : path;
    }
}
