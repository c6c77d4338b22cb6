using System.Diagnostics;
using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>Adds a command to a group that runs on this machine.</summary>
internal static class GroupJoin
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan BuildTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Starts the command in the group's namespaces, with the working directory, environment and standard streams of
    /// this process. The returned process forwards signals to the command, and exits as it does.
    /// </summary>
    /// <exception cref="IOException">No program of the group is running.</exception>
    public static async Task<Process> StartAsync(
        GroupFolder group, IReadOnlyList<string> command, ProgramSignals signals,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(command);
        ArgumentNullException.ThrowIfNull(signals);
        SupportedSystem.Require();
        await Poll.UntilAsync(
            () => !IsBeingBuilt(group), BuildTimeout, PollInterval, TimeProvider.System, cancellation)
            .ConfigureAwait(false);
        return group.Member is null
            ? throw new IOException(
                $"No program of the group '{group.Name}' is running. Start one with run, or restart it.")
            : signals.Launch(() => JacketFiles.Start(["join", group.Socket, .. command]));
    }

    /// <summary>Meanwhile a newcomer could take the id that one of its threads is to get back.</summary>
    private static bool IsBeingBuilt(GroupFolder group) =>
        group.First is { } pid && ProcessStatus.OfLiving(pid) is { } first
        && (!first.Catches(JacketProtocol.JacketSignal) || first.Blocks(JacketProtocol.JacketSignal));
}
