using System.Globalization;

namespace Ccr.Artemis;

/// <summary>
/// Detects restrictions that a program has imposed on itself since its launch, and that a restart could not restore. It
/// runs from outside, and before the pause: a sandbox may kill a process for an unexpected system call. It runs again
/// during the pause, because a thread may change its user for a single request.
/// </summary>
internal static class SandboxCheck
{
    private const ulong TrapFilterTag = 716;
    private const ulong Exiting = 4; // PF_EXITING
    private const int FlagsField = 7, RssLimitField = 23; // of stat, counted from the name, which may contain spaces

    private static readonly string[] Namespaces = ["user", "mnt", "pid", "net", "ipc", "uts", "cgroup", "time"];

    private static readonly (string Line, string What)[] Rights =
    [
        ("Uid", "its user ID"), ("Gid", "its group ID"), ("Groups", "its supplementary groups"),
        ("CapBnd", "its capability bounding set"),
    ];

    private static readonly (string File, string What)[] Confinements =
    [
        ("attr/current", "security label (AppArmor, SELinux)"), ("cgroup", "control group"),
    ];

    /// <summary>The filters that a program starts with: those of this process, and the launcher's.</summary>
    internal static int InheritedFilters { get; } = (ProcessStatus.Read("/proc/self")?.Filters ?? 0) + 1;

    /// <summary>Why no checkpoint may be asked for; null: one may.</summary>
    /// <param name="pid">The program.</param>
    /// <param name="init">Process 1 of its namespace; null: its parent.</param>
    internal static string? Objection(int pid, int? init = null) =>
        ProcessStatus.Read($"/proc/{pid}") is { } program // else it has ended: others say so
            ? Objection(pid, program, Launcher.Of(init ?? program.Parent))
            : null;

    /// <summary>The same for several: the first one that there is something against, with its name.</summary>
    internal static string? Objection(IEnumerable<int> pids, int init)
    {
        Launcher? launcher = Launcher.Of(init);
        foreach (int pid in pids)
        {
            if (ProcessStatus.Read($"/proc/{pid}") is { } program && Objection(pid, program, launcher) is { } why)
            {
                return ProcessTree.About(pid, why);
            }
        }

        return null;
    }

    /// <summary>True for a process whose threads all take the signal, now and without harm.</summary>
    internal static bool IsReady(int pid) =>
        ProcessStatus.OfLiving(pid) is { HasJacket: true } status
        && HarmlessFilters(pid, status, InheritedFilters) is var filters
        && (status.Threads == 1 ? [status] : ProcFiles.Threads($"/proc/{pid}").Select(ProcessStatus.Read))
            .All(thread => thread is { IsStopped: false, HasEnded: false } && thread.Filters <= filters
                && (status.Threads == 1 || !thread.Blocks(JacketProtocol.JacketSignal)));

    /// <summary>
    /// How many filters are no sandbox. The jacket adds one to a Go or static program, and tags the process in the low
    /// bits of RLIMIT_RSS (jacket/traps/filter.c).
    /// </summary>
    internal static int HarmlessFilters(int pid, ProcessStatus status, int inherited)
    {
        bool isTagged = status.Filters > inherited
            && (StatField($"/proc/{pid}", RssLimitField) ?? TrapFilterTag) % 1024 == TrapFilterTag;
        return isTagged ? inherited + 1 : inherited;
    }

    /// <summary>
    /// A thread that no signal reaches; null: there is none. Many block signals for a moment only.
    /// </summary>
    internal static string? Unreachable(int pid)
    {
        string path = $"/proc/{pid}";
        ProcessStatus? status = ProcessStatus.Read(path);
        if (status is { HasEnded: true })
        {
            return "The program's first thread has exited while others are still running. A restart could not "
                + "restore that.";
        }

        if (status is { IsStopped: true })
        {
            return $"The program is stopped (Ctrl-Z, SIGSTOP, a debugger). Resume it (kill -CONT {pid}).";
        }

        string? thread = ProcFiles.Threads(path).FirstOrDefault(
            one => ProcessStatus.Read(one)?.Blocks(JacketProtocol.JacketSignal) ?? false);
        if (thread is not null && ProcessStatus.Read(thread)?["Name"] is ['i', 'o', 'u', '-', ..])
        {
            return "The program uses io_uring, which cannot be saved. Start it again without async-io in "
                + "CCR_ARTEMIS_ALLOW, so that it falls back to ordinary I/O.";
        }

        return thread is null
            ? null
            : $"Thread {Path.GetFileName(thread)} of the program blocks all signals, so it cannot be paused. The C "
                + "library creates such threads for AIO, timers and message queues. Try again when it has exited.";
    }

    private static string? Objection(int pid, ProcessStatus program, Launcher? launcher)
    {
        string path = $"/proc/{pid}";
        int filters = HarmlessFilters(pid, program, launcher?.Status.Filters ?? InheritedFilters);
        return program.Threads == 1
            ? Of(path, program)
            : ProcFiles.Threads(path).Select(one => Of(one, ProcessStatus.Read(one))).FirstOrDefault(Is);

        string? Of(string thread, ProcessStatus? status) => OfFilters(thread, status, filters)
            ?? (launcher is null || status is null
                ? null
                : OfRights(status, launcher.Status) ?? OfPlaces(thread, launcher) ?? OfConfinement(thread, launcher));

        static bool Is(string? why) => why is not null;
    }

    private static string? OfFilters(string path, ProcessStatus? thread, int inherited) =>
        thread?.Filters > inherited
            ? $"The program has installed a sandbox (seccomp; thread {Path.GetFileName(path)}). The filter might kill "
                + "it during a checkpoint, and a restart could not restore the filter. Turn the sandbox off if the "
                + "program has such a setting. One that has none, such as sshd, must run outside the group."
            : null;

    private static string? OfRights(ProcessStatus program, ProcessStatus launcher)
    {
        foreach ((string line, string what) in Rights)
        {
            (string before, string now) = (launcher[line].Replace('\t', ' '), program[line].Replace('\t', ' '));
            if (before != now && program["State"] is not ['Z' or 'X', ..])
            {
                return $"The program has changed {what} since it was started ({line}: '{before}', now '{now}' in "
                    + $"thread {program["Pid"]}), which a restart could not restore. Start 'artemis run' itself with "
                    + "the final credentials (sudo -u USER, setpriv).";
            }
        }

        return null;
    }

    private static string? OfPlaces(string program, Launcher launcher)
    {
        foreach ((string name, string? ours) in Namespaces.Zip(launcher.Places))
        {
            if (ours is not null && ProcFiles.Link($"{program}/ns/{name}") is { } its && its != ours)
            {
                return $"The program has entered a {name} namespace of its own (unshare, ip netns), which a restart "
                    + "could not restore. Enter the namespace first, and start 'artemis run' inside.";
            }
        }

        return ProcFiles.Link(program + "/root") is { } root && launcher.Root is { } outer && root != outer
            ? $"The program has changed its root to '{root}' (chroot), which a restart could not restore. Start "
                + "'artemis run' inside that root."
            : null;
    }

    /// <summary>An exiting thread shows the root of each version 1 hierarchy, whichever group it was in.</summary>
    private static string? OfConfinement(string thread, Launcher launcher)
    {
        foreach (((string file, string what), string? ours) in Confinements.Zip(launcher.Confinement))
        {
            if (ours is not null && ProcFiles.Text($"{thread}/{file}") is { } its && its != ours
                && (StatField(thread, FlagsField) & Exiting) == 0)
            {
                return $"Thread {Path.GetFileName(thread)} of the program has another {what} than the group's process "
                    + "1, which a restart could not restore. Give it to 'artemis run' itself.";
            }
        }

        return null;
    }

    /// <summary>Null if the process or thread has ended meanwhile.</summary>
    private static ulong? StatField(string path, int field) => ProcFiles.Text(path + "/stat") is { Length: > 0 } stat
        ? ulong.Parse(stat[stat.LastIndexOf(')')..].Split(' ')[field], CultureInfo.InvariantCulture)
        : null;

    /// <summary>What process 1 has: a restart gives the same to all.</summary>
    private sealed record Launcher(ProcessStatus Status, string?[] Places, string? Root, string?[] Confinement)
    {
        internal static Launcher? Of(int pid) => ProcessStatus.Read($"/proc/{pid}") is { IsInit: true } status
            ? new(
                status, Array.ConvertAll(Namespaces, name => ProcFiles.Link($"/proc/{pid}/ns/{name}")),
                ProcFiles.Link($"/proc/{pid}/root"),
                Array.ConvertAll(Confinements, one => ProcFiles.Text($"/proc/{pid}/{one.File}")))
            : null;
    }
}
