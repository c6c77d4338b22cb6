using Ccr.Artemis.Storage;
using Ccr.Client;
using Ccr.Common.Time;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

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
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Set if this node is the backup only because the other one seems to have the program.</summary>
    private CheckpointServerOptions? Provisional { get; init; }

    /// <param name="folder">The group.</param>
    /// <param name="settings">From the command line, which names the same first backup on both nodes.</param>
    /// <param name="notices">Receives what the call waits for.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="IOException">The group cannot be served.</exception>
    internal static async Task<ServicePlan> MakeAsync(
        GroupFolder folder, GroupSettings settings, ILogger notices, CancellationToken cancellation)
    {
        folder.Claim().Dispose();
        await EndOrphanAsync(folder, cancellation).ConfigureAwait(false);
        GroupState state = folder.ReadState();
        bool canResume = state.Candidates.Any() || state.InDoubt.Any();
        bool hasExited = folder.HasEnded || folder.LastEnd == ProgramEnd.Exited;
        bool isValid = !hasExited && (settings.Doors.Count > 0 || CcrGuard.Problem(folder) is null);
        ServiceStep step = canResume && isValid ? ServiceStep.Restart : ServiceStep.Run;
        if (settings.Backup is null)
        {
            return new ServicePlan(step, settings);
        }

        NodeLayout layout = new(settings.Node!);
        CheckpointServerOptions options = new()
        {
            Folder = folder,
            Settings = settings,
            Node = await AwaitNodeAsync(layout, notices, cancellation).ConfigureAwait(false),
            ManagerSocket = layout.ManagerSocket,
            LocationSocket = layout.LocationSocket,
        };
        settings = settings with { Origin = settings.Origin is { } own ? own with { Node = options.Node } : null };
        bool isNamedBackup = settings.Backup == options.Node;
        if (Pairing.Read(folder) is { } pairing)
        {
            return pairing.Role is PairingRole.Backup or PairingRole.Outdated
                ? new ServicePlan(ServiceStep.Backup, settings)
                : new ServicePlan(step, isNamedBackup ? settings with { Backup = pairing.Partner } : settings);
        }

        // Without a pairing, the witness cannot decide. This disk may be a replacement, so the other node comes first.
        if (!isNamedBackup && !await AskPartnerAsync(options, notices, cancellation).ConfigureAwait(false))
        {
            return new ServicePlan(step, settings);
        }

        ServicePlan backup = new(ServiceStep.Backup, settings) { Provisional = isNamedBackup ? null : options };
        return !canResume ? backup : throw new IOException(
            $"This node has checkpoints of '{folder.Name}' from outside a pairing, and cannot tell whether they are "
            + "the newest. To resume them, remove the group on the other node, and name that node in --backup on "
            + $"both. To discard them, run 'ccrctl artemis remove {folder.InShell}'.");
    }

    /// <summary>A backup whose own --backup names the other node takes checkpoints only from that one.</summary>
    internal void NamePrimary()
    {
        if (Provisional is { } options)
        {
            options.Folder.Sender = Settings.Backup;
        }
    }

    /// <summary>
    /// Cancels the step if the other node turns out to have nothing, so that the two do not both stay backups. Its
    /// group may have been removed, and the registration of a killed server outlives it.
    /// </summary>
    internal async Task ReviewAsync(CancellationTokenSource step)
    {
        while (Provisional is { } options && !File.Exists(options.Folder.PairingFile))
        {
            await Task.Delay(ReviewInterval, options.Time, step.Token).ConfigureAwait(false);
            if (!await PartnerQuery.HasProgramAsync(options, NullLogger.Instance, step.Token).ConfigureAwait(false)
                && !File.Exists(options.Folder.PairingFile))
            {
                await step.CancelAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>After a reboot, the node may start at the same time as 'up'.</summary>
    private static Task<string> AwaitNodeAsync(
        NodeLayout layout, ILogger notices, CancellationToken cancellation)
    {
        TimeProvider time = TimeProvider.System;
        long began = time.GetTimestamp();
        bool hasTold = false;
        return Poll.RetryAsync(
            () => GroupServer.NodeOfAsync(layout, cancellation), Retries, ReviewInterval / 4, time, cancellation);

        bool Retries(Exception e)
        {
            if (e is not CcrManagerLostException || time.GetElapsedTime(began) >= NodeTimeout)
            {
                return false;
            }

            if (!hasTold)
            {
                hasTold = true;
                notices.Tell($"Waiting up to {NodeTimeout.TotalSeconds:F0} s for this machine's node. {e.Message}");
            }

            return true;
        }
    }

    /// <summary>Whether the other node has the program. The group's status shows the wait.</summary>
    private static async Task<bool> AskPartnerAsync(
        CheckpointServerOptions options, ILogger notices, CancellationToken cancellation)
    {
        StatusProblem waiting = new(
            StatusProblem.Starting, $"The first start waits until it reaches 'up' on {options.Settings.Backup}.");
        StatusPublisher status = new(options, "none");
        await using (status.ConfigureAwait(false))
        {
            status.Start(empty => empty with { Problems = [waiting] }, own => own);
            return await PartnerQuery.HasProgramAsync(options, notices, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Behind a door, a program whose server was killed has done nothing that clients have seen.</summary>
    private static Task EndOrphanAsync(GroupFolder folder, CancellationToken cancellation) => Poll.UntilAsync(
        () => folder.AnyMember is not { } pid || GroupSettings.Read(folder) is not { Doors.Count: > 0 }
            || Libc.kill(pid, Libc.SigKill) != 0,
        TimeSpan.FromMilliseconds(10), TimeProvider.System, cancellation);
}
