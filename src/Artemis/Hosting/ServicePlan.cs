using Ccr.Client;

namespace Ccr.Artemis;

/// <summary>What 'artemis up' does on this node.</summary>
internal enum ServiceStep
{
    Run,
    Restart,
    Backup,
}

/// <summary>
/// Derives the next step of 'artemis up' from the group's directory. A former primary still asks the witness when it
/// starts, and becomes the backup in the following step if it has lost.
/// </summary>
/// <param name="Step">What to do.</param>
/// <param name="Settings">With the other node of the pair as the backup.</param>
internal sealed record ServicePlan(ServiceStep Step, GroupSettings Settings)
{
    /// <param name="folder">The group.</param>
    /// <param name="settings">From the command line, which names the same first backup on both nodes.</param>
    /// <param name="tell">Receives what the call waits for.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="IOException">The group cannot be served.</exception>
    internal static async Task<ServicePlan> MakeAsync(
        GroupFolder folder, GroupSettings settings, Action<string> tell, CancellationToken cancellation)
    {
        folder.Claim().Dispose();
        await EndOrphanAsync(folder, cancellation).ConfigureAwait(false);
        GroupState state = folder.ReadState();
        bool canResume = state.Candidates.Any() || state.InDoubt.Any();
        bool hasExited = folder.HasEnded || folder.LastEnd == ProgramEnd.Exited;
        ServiceStep step = canResume && !hasExited ? ServiceStep.Restart : ServiceStep.Run;
        if (settings.Backup is null)
        {
            return new ServicePlan(step, settings);
        }

        NodeLayout layout = new(settings.Node!);
        CheckpointServerOptions options = new()
        {
            Folder = folder,
            Settings = settings,
            Node = await GroupServer.NodeOfAsync(layout, cancellation).ConfigureAwait(false),
            ManagerSocket = layout.ManagerSocket,
            LocationSocket = layout.LocationSocket,
        };
        bool isNamedBackup = settings.Backup == options.Node;
        return Pairing.Read(folder) switch
        {
            { Role: PairingRole.Backup or PairingRole.Outdated } => new(ServiceStep.Backup, settings),
            { } pairing => new(step, isNamedBackup ? settings with { Backup = pairing.Partner } : settings),
            null when isNamedBackup && canResume => throw new IOException(
                $"This node has checkpoints of '{folder.Name}' from outside a pairing. To resume them, name the other "
                + $"node in --backup. To discard them, run 'ccrctl artemis remove {folder.InShell}'."),
            null when canResume => new(step, settings),

            // An empty directory may be a replaced disk, so the program starts only if the other node has nothing.
            null => isNamedBackup
                || await PartnerQuery.HasProgramAsync(options, tell, cancellation).ConfigureAwait(false)
                ? new(ServiceStep.Backup, settings)
                : new(ServiceStep.Run, settings),
        };
    }

    /// <summary>Behind a door, a program whose server was killed has done nothing that clients have seen.</summary>
    private static async Task EndOrphanAsync(GroupFolder folder, CancellationToken cancellation)
    {
        while (folder.AnyMember is { } pid && GroupSettings.Read(folder) is { Doors.Count: > 0 }
            && Libc.kill(pid, Libc.SigKill) == 0)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(10), TimeProvider.System, cancellation).ConfigureAwait(false);
        }
    }
}
