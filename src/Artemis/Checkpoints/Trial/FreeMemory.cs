using System.Globalization;

namespace Ccr.Artemis;

/// <summary>The memory that a trial restore can use without swapping, and without exceeding a cgroup's limit.</summary>
internal static class FreeMemory
{
    internal static long Bytes() => Bytes("");

    /// <param name="root">The directory that has proc and sys.</param>
    internal static long Bytes(string root)
    {
        long free = (Number(root + "/proc/meminfo", "MemAvailable:") << 10) ?? PhysicalBytes();
        foreach (string[] line in Lines(root + "/proc/self/cgroup").Select(line => line.Split(':', 3)))
        {
            for (string? group = line[^1]; group is not null; group = Path.GetDirectoryName(group))
            {
                long? left = line[1] switch
                {
                    "" => Left($"{root}/sys/fs/cgroup{group}/memory.", "max", "current", ""),
                    "memory" => Left(
                        $"{root}/sys/fs/cgroup/memory{group}/memory.", "limit_in_bytes", "usage_in_bytes", "total_"),
                    _ => null,
                };
                free = Math.Min(free, left ?? free);
            }
        }

        return Math.Max(free, 0);
    }

    /// <summary>The runtime's estimate, where systemd's ProcSubset hides /proc/meminfo.</summary>
    private static long PhysicalBytes() =>
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes - GC.GetGCMemoryInfo().MemoryLoadBytes;

    /// <summary>Null without a limit. The page cache counts as free.</summary>
    private static long? Left(string files, string limit, string usage, string prefix)
    {
        long cache = (Number(files + "stat", prefix + "inactive_file ") ?? 0)
            + (Number(files + "stat", prefix + "active_file ") ?? 0);
        return Number(files + limit, "") - Math.Max((Number(files + usage, "") ?? 0) - cache, 0);
    }

    private static long? Number(string file, string name) => long.TryParse(
        Array.Find(Lines(file), line => line.StartsWith(name, StringComparison.Ordinal))?[name.Length..]
            .TrimEnd('k', 'B'),
        CultureInfo.InvariantCulture, out long number) ? number : null;

    private static string[] Lines(string file) => File.Exists(file) ? File.ReadAllLines(file) : [];
}
