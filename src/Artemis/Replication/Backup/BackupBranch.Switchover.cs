using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <content>Whether the backup could take over, and handing the program to it on purpose.</content>
internal sealed partial class BackupBranch
{
    private static readonly TimeSpan SwitchoverTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan DoorOpening = TimeSpan.FromMilliseconds(200);

    /// <summary>Whether each checkpoint commits on the backup too.</summary>
    internal bool IsPaired => Now is not null;

    internal bool NeedsCheckpoint => IsPaired && _sender.Partner.Current is { } backup
        && (backup.Has(StatusProblem.NoCheckpoint) || backup.Problems.Contains(StatusProblem.EarlierRun));

    /// <summary>What the primary itself knows against a failover.</summary>
    internal IEnumerable<StatusProblem> Problems()
    {
        if (!IsPaired)
        {
            yield return new(
                StatusProblem.Backup,
                $"The program runs without its backup {_options.Settings.Backup}. {_primary!.Why}".TrimEnd());
        }

        if (_primary?.WitnessProblem is { } witness)
        {
            yield return witness;
        }

        if (_parts is { AreAllAlive: false })
        {
            yield return new(StatusProblem.Checkpoints, "A part of the group on another node is silent.");
        }
    }

    /// <summary>Adds the backup's findings. It is asked for them only while the program runs.</summary>
    internal GroupStatus WithBackup(GroupStatus own) => own.Has(StatusProblem.NotRunning) ? own : _sender.Partner.AddTo(
        own, $"the backup {_options.Settings.Backup}",
        new(StatusProblem.Backup, $"The backup {_options.Settings.Backup} "
            + (_sender.IsConnected ? "does not respond, or is of an earlier release." : "is unreachable.")));

    /// <summary>What speaks against a switchover. An old jacket does not, because an upgrade needs one.</summary>
    internal StatusProblem[] Obstacles() =>
        [.. WithBackup(new GroupStatus("", [.. Problems()], [])).Problems
            .Where(one => one.Kind != StatusProblem.OldJacket),
            .. new UncoveredWrites(_options.Folder, _options.Settings).Problems
                .Where(one => one.Kind == StatusProblem.UncoveredFiles)];

    /// <summary>
    /// The program has ended at a checkpoint that the backup has committed. The backup still claims at the witness, so
    /// a crash or a partition at any step is an ordinary failover.
    /// </summary>
    private async Task<bool> SwitchOverAsync(BackupEnded ended)
    {
        await StopTasksAsync().ConfigureAwait(false);
        if (!IsPaired)
        {
            return false;
        }

        if (_primary is null)
        {
            // Without a witness, only this keeps the program from being restarted here too.
            new Pairing(Pairing.NewId(), PairingRole.Outdated, _options.Settings.Backup!, "-").Write(_options.Folder);
        }

        await _sender.TellEndedAsync(ended, awaitsAnswer: false).ConfigureAwait(false);
        bool isServing = await PartnerQuery.AwaitServingAsync(_options, SwitchoverTimeout).ConfigureAwait(false);
        await Task.Delay(DoorOpening, _options.Time).ConfigureAwait(false);
        using CancellationTokenSource limit = new(SwitchoverTimeout, _options.Time);
        try
        {
            return _primary is null
                ? isServing
                : await _primary.ConcedeAsync(isServing, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return false; // the next start asks the witness again
        }
    }
}
