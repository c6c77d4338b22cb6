using System.Diagnostics;

namespace Ccr.Artemis;

/// <summary>Adds a command to a group that runs on this machine.</summary>
public static class GroupJoin
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan BuildPatience = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Starts it in the group's namespaces, with folder, environment and standard streams of this process. The result
    /// stands for it: it passes signals on, and ends as the command does.
    /// </summary>
    /// <exception cref="IOException">No program of the group runs; the message is a sentence.</exception>
    public static async Task<Process> StartAsync(
        GroupFolder group, IReadOnlyList<string> command, ProgramSignals signals,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(command);
        ArgumentNullException.ThrowIfNull(signals);
        long began = Stopwatch.GetTimestamp();
        while (IsBeingBuilt(group) && Stopwatch.GetElapsedTime(began) < BuildPatience)
        {
            await Task.Delay(Look, cancellation).ConfigureAwait(false);
        }

        return group.Member is null
            ? throw new IOException($"No program of the group '{group.Name}' runs: start one with run, or restart it.")
            : signals.Launch(() => JacketFiles.Start(["join", group.Socket, .. command]));
    }

    /// <summary>Meanwhile a newcomer could take the id that one of its threads is to get back.</summary>
    private static bool IsBeingBuilt(GroupFolder group) =>
        group.First is { } pid && ProcessStatus.OfLiving(pid) is { } first
        && (!first.Catches(WireWords.JacketSignal) || first.Blocks(WireWords.JacketSignal));
}
