using System.Globalization;

namespace Ccr.Artemis;

/// <summary>Compares a checkpoint with the limits that a program inherits from this process.</summary>
internal static class MachineLimits
{
    private const int FileSizeLimit = 1, ProcessesLimit = 6; // RLIMIT_FSIZE, RLIMIT_NPROC

    /// <summary>A restore needs some more of each than the program has.</summary>
    private const int Margin = 32;

    /// <summary>A limit that the program is close to or beyond, or null. Only a trial tells whether it fits.</summary>
    internal static string? Reached(ResourceUsage usage)
    {
        (int Used, string What, long Limit, string Name)[] limits =
        [
            (usage.Descriptors, "descriptors", HardLimit(Libc.OpenFilesLimit), "LimitNOFILE, ulimit -Hn"),
            (usage.Threads, "threads", HardLimit(ProcessesLimit), "LimitNPROC, ulimit -Hu"),
            (usage.Threads, "threads", FreeTasks(), "what is left of TasksMax, pids.max"),
            (usage.Mappings, "mappings", Number("/proc/sys/vm/max_map_count") ?? long.MaxValue, "vm.max_map_count"),
            (usage.Watches, "inotify watches", Number("/proc/sys/fs/inotify/max_user_watches") ?? long.MaxValue,
                "fs.inotify.max_user_watches"),
        ];
        return FileTooLarge(usage) ?? limits.Where(one => one.Used > 0 && one.Used + Margin > one.Limit)
            .Select(one => $"A restore needs {one.Used} {one.What}, and the limit here is {one.Limit} ({one.Name}).")
            .FirstOrDefault();
    }

    /// <summary>A trial must not run into this limit, because SIGXFSZ would end the server.</summary>
    internal static string? FileTooLarge(ResourceUsage usage) =>
        LimitOf(FileSizeLimit).Now is var limit && (ulong)usage.LargestFileBytes > limit
            ? $"The program has a file of {usage.LargestFileBytes} bytes, and the limit here is {limit} "
                + "(LimitFSIZE, ulimit -f)."
            : null;

    private static long HardLimit(int resource) => long.CreateSaturating(LimitOf(resource).Most);

    private static Libc.ResourceLimit LimitOf(int resource)
    {
        Libc.ResourceLimit limit = default;
        return Libc.getrlimit(resource, ref limit) == 0
            ? limit
            : throw Libc.Error("A limit cannot be read", Libc.LastError);
    }

    private static long FreeTasks()
    {
        long free = long.MaxValue;
        foreach (string[] line in (ProcFiles.Text("/proc/self/cgroup") ?? "").Split('\n')
            .Select(line => line.Split(':', 3)).Where(line => line is [_, "" or "pids", _]))
        {
            for (string? group = line[2]; group is not null; group = Path.GetDirectoryName(group))
            {
                string files = $"/sys/fs/cgroup/{line[1]}{group}/pids.";
                free = Math.Min(free, (Number(files + "max") - Number(files + "current")) ?? free);
            }
        }

        return free;
    }

    private static long? Number(string path) =>
        long.TryParse(ProcFiles.Text(path), CultureInfo.InvariantCulture, out long number) ? number : null;
}
