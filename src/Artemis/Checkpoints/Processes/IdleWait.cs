namespace Ccr.Artemis;

/// <summary>Gives the program time to run between two pauses, but only for as long as it uses that time.</summary>
internal static class IdleWait
{
    private const int CpuClockOfProcess = 2; // CPUCLOCK_SCHED
    private const int BusyShare = 10; // a program is busy if it uses a processor for one part in so many
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(2);

    /// <summary>Waits until the time is over, or all processes have been idle for a moment.</summary>
    internal static async Task RunAsync(
        GroupFolder folder, TimeSpan longest, TimeProvider time, CancellationToken cancellation)
    {
        long began = time.GetTimestamp();
        List<int> processes = folder.Init is { } init ? ProcessTree.Below(init) : [];
        for (long usedNs = UsedNs(processes); time.GetElapsedTime(began) < longest;)
        {
            await Task.Delay(Step, time, cancellation).ConfigureAwait(false);
            (long beforeNs, usedNs) = (usedNs, UsedNs(processes));
            if (processes.Count > 0 && Math.Abs(usedNs - beforeNs) * BusyShare < Step.TotalNanoseconds
                && !processes.Exists(IsWaitingForProcessor))
            {
                return;
            }
        }
    }

    internal static long UsedNs(List<int> processes) => processes.Sum(
        pid => Libc.clock_gettime((~pid << 3) | CpuClockOfProcess, out Libc.Moment used) == 0
            ? (used.Seconds * 1_000_000_000) + used.Ns
            : 0);

    /// <summary>On a busy machine, a process with work to do may not have run at all.</summary>
    internal static bool IsWaitingForProcessor(int pid) => ProcFiles.Threads($"/proc/{pid}").Any(
        thread => ProcFiles.Text(thread + "/stat") is { } stat && stat[(stat.LastIndexOf(')') + 2)..] is ['R', ..]);
}
