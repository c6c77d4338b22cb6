using Ccr.Artemis.Checkpoints.Status;
using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>Finds the problems of the node that runs the program, for <see cref="StatusPublisher"/>.</summary>
internal sealed partial class PrimaryChecks(
    CheckpointServer server, CheckpointTaker taker, CheckpointScheduler scheduler, CheckpointPipeline pipeline,
    BackupBranch? backup, AsyncSignal wanted)
{
    /// <summary>How its error begins, for <see cref="CheckpointServer.IsUrgent"/>.</summary>
    internal const string WithoutDoor = "A door is missing, so the group is not protected. ";

    private static readonly TimeSpan Stalled = TimeSpan.FromSeconds(10);

    private readonly SettingsCheck _settings = new(server.Options, isBackup: false);
    private bool _hasToldOfDoor;

    private GroupSettings Settings => server.Options.Settings;

    /// <param name="empty">The status to fill in.</param>
    /// <param name="trial">Null if the backup does the trial restores.</param>
    internal GroupStatus Run(GroupStatus empty, TrialReport? trial)
    {
        if (!server.Jackets.Runs)
        {
            StatusProblem absent = server.Options.Folder.Member is { } pid
                ? new(StatusProblem.NotRunning, $"The program, process {pid}, is not connected to the group's server.")
                : GroupStatus.NotRunning(server.Options.Folder);
            return empty with { Problems = [absent] };
        }

        GroupStatus status = empty with
        {
            Problems =
            [
                .. CheckpointProblems(), .. StatusProblem.OfNode(server.Store, server.HasManager, trial),
                .. backup?.Problems() ?? [], .. Losses(),
            ],
            Notes = [.. Notes()],
        };

        // A service without clients would otherwise never get its first checkpoint.
        if (Settings is { Home: null } and ({ Doors.Count: > 0 } or { Witness: not null })
            && scheduler.Trying == TimeSpan.Zero
            && (status.Has(StatusProblem.NoCheckpoint) || backup is { NeedsCheckpoint: true }))
        {
            wanted.Set();
        }

        bool mayHaveClient = server.Options.Folder.Records("from-").Any() && taker.LastHead is { } head
            && ProcessResources.AllOf(head).Any(process => process.Descriptors.Any(one => one.IsOutsideUnixStream));
        status = new UncoveredWrites(server.Options.Folder, Settings, mayHaveClient).AddTo(_settings.AddTo(status));
        if (status.Has(StatusProblem.UncoveredSocket)
            && new OutsideConnections(server.Options.Folder, Settings).Obstacle is { } outside)
        {
            status = status with { BypassesDoors = Settings.HasOwnNetwork };
            if (!_hasToldOfDoor)
            {
                _hasToldOfDoor = true;
                DoorMissing(server.Options.Events, outside.Text);
            }
        }

        if (!status.Has(StatusProblem.Checkpoints))
        {
            backup?.NoteFindings(status);
        }

        return status;
    }

    /// <summary>A program without a door has talked to the outside.</summary>
    /// <remarks>Start it with the door that the message names.</remarks>
    [LoggerMessage(1832, LogLevel.Error, WithoutDoor + "{Reason} Until then, 'up' resumes it only with --accept-loss.")]
    private static partial void DoorMissing(ILogger logger, string reason);

    private IEnumerable<StatusProblem> CheckpointProblems()
    {
        long takenAtMs = server.Store.Read(state => state.Candidates.LastOrDefault()?.Figures.TakenAtMs ?? 0);
        TimeSpan age = server.Options.Time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(takenAtMs);
        if ((scheduler.Failure ?? pipeline.Failure ?? CcrGuard.Problem(server.Options.Folder)) is { } why)
        {
            yield return new(StatusProblem.Checkpoints, $"Checkpoints fail: {why}");
        }
        else if (scheduler.Trying > Stalled && age > Stalled)
        {
            yield return new(
                StatusProblem.Checkpoints,
                $"A checkpoint has been due for over {Stalled.TotalSeconds:F0} s."
                + (server.CheckpointLock.Holder is { } holder ? $" The transaction {holder} has not ended." : ""));
        }

        if (Settings is { Home: { } home, Backup: not null })
        {
            yield return new(StatusProblem.Primary, $"This node has only a part. Ask for the status on {home}.");
        }
    }

    /// <summary>With a backup, <see cref="UncoveredWrites"/> reports unrecorded changes of the whole run.</summary>
    private IEnumerable<StatusProblem> Losses()
    {
        GroupFolder folder = server.Options.Folder;
        UncoveredPaths uncovered = new(folder, Settings);
        return taker.LastHead is not { } head ? [] : LostInput.Find(head, folder, uncovered).Concat(
            Settings.Backup is null
                ? UncoveredWrites.Unrecorded(folder, uncovered, (long)new SlabView(head).Head.MonotonicNs)
                : []);
    }

    private IEnumerable<string> Notes()
    {
        if (Settings is { Home: null, Backup: null })
        {
            yield return "The group has no backup, so it would not survive the loss of this machine.";
        }

        if (Settings is { OwnHost: > 0, Backup: null })
        {
            yield return "This covers only this node's part of the group.";
        }

        if (Settings is { Home: null, PeriodMs: 0 })
        {
            yield return "Checkpoints are taken only on request.";
        }

        if (server.Watch?.Loss is { } loss)
        {
            yield return loss;
        }

        if (server.Jackets.All.HasDescendants)
        {
            yield return "A restart gives each process a new start time. Java's ProcessHandle and psutil then take a "
                + "child that they knew for another process, and cannot stop it. Signals by process ID still work.";
        }

        if (server.Options.Folder.Member is { } pid && WriteLog.IsOfOldJacket(pid, server.Options.Folder))
        {
            yield return "The program has the jacket of release 0.4.0 or earlier, and a restart keeps that jacket. "
                + "Changed files are read whole, and some memory attributes and pidfd_spawn are not covered. For a "
                + $"fresh start, end it with 'ccrctl artemis stop {server.Options.Folder.InShell} --terminate', and "
                + "start it from the beginning.";
        }
    }
}
