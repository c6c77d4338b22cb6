using Ccr.Artemis.Storage;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <content>Whether the backup could take over, and handing the program to it on purpose.</content>
internal sealed partial class BackupBranch
{
    private static readonly TimeSpan SwitchoverTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan DoorOpening = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WarmUpTimeout = TimeSpan.FromSeconds(60);

    /// <summary>After a take-over, the clients that have waited come before the new backup.</summary>
    private static readonly TimeSpan ClientsFirst = TimeSpan.FromSeconds(1);

    /// <summary>Whether this node waits for the backup to get ready for a switchover.</summary>
    internal bool IsSwitchingOver { get; private set; }

    /// <summary>Whether each checkpoint commits on the backup too.</summary>
    internal bool IsPaired => Now is not null;

    internal bool NeedsCheckpoint => IsPaired && (IsUnconfirmed || (_sender.Partner.Current is { } backup
        && (backup.Has(StatusProblem.NoCheckpoint) || backup.Has(StatusProblem.Behind)
            || backup.Problems.Contains(StatusProblem.EarlierRun))));

    /// <summary>The backup has not shown on this connection that it has what it must have.</summary>
    private bool IsUnconfirmed => IsPaired && _sender.IsConnected
        && Volatile.Read(ref _newest) is > 0 and var last && !_sender.HasConfirmed(last);

    /// <summary>True for a problem with which a failover is still likely to succeed.</summary>
    internal static bool MayPass(StatusProblem problem) => problem.Kind is StatusProblem.Starting
        or StatusProblem.NoCheckpoint or StatusProblem.TrialPostponed or StatusProblem.MissingDirectory
        or StatusProblem.Witness; // the backup repeats its claim until the witness is back

    /// <summary>What the primary itself knows against a failover.</summary>
    internal IEnumerable<StatusProblem> Problems()
    {
        if (!IsPaired)
        {
            yield return new(
                StatusProblem.Backup,
                $"The program runs without its backup {_options.Settings.Backup}. {_primary!.Why}".TrimEnd());
        }

        if (!_options.WantsDirectCommits)
        {
            _newest = _released = BackupLag.NewestIn(_store); // also those of applications' transactions
        }

        if (IsUnconfirmed)
        {
            yield return new(
                StatusProblem.Starting,
                $"The backup {_options.Settings.Backup} has not confirmed that it has the last checkpoint.");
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

    /// <summary>Lets the backup get ready while the program still runs. False if it had nothing to do.</summary>
    internal async Task<bool> WarmUpAsync()
    {
        bool isCold = IsSwitchingOver = _sender.Partner.Current is { IsCold: true };
        await Poll.UntilAsync(
            () => !isCold || !IsPaired || _sender.Partner.Current is { IsCold: false }, WarmUpTimeout,
            StatusPublisher.Interval / 10, _options.Time, CancellationToken.None).ConfigureAwait(false);
        IsSwitchingOver = false;
        return isCold;
    }

    /// <summary>What speaks against a switchover. An old jacket does not, because an upgrade needs one.</summary>
    internal StatusProblem[] Obstacles() =>
        [.. WithBackup(new GroupStatus("", [.. Problems()], [])).Problems
            .Where(one => one.Kind != StatusProblem.OldJacket),
            .. new UncoveredWrites(_options.Folder, _options.Settings).AgainstMove];

    /// <summary>
    /// This node's disk may have been put back to a snapshot. A backup with a newer checkpoint has all responses that
    /// were released, so it resumes the program instead.
    /// </summary>
    private async Task YieldToNewerBackupAsync(
        PrimaryPairing primary, ILogger notices, CancellationToken cancellation)
    {
        long own = _store.Read(state => state.Checkpoints.Select(one => one.Number).DefaultIfEmpty().Max());
        TimeSpan timeout = IsPaired ? AloneAfterDefault : AloneAfterDefault / 4;
        if (await PartnerQuery.NewestAsync(_options, timeout, cancellation).ConfigureAwait(false) is not { } newer
            || newer <= own)
        {
            return;
        }

        string found = $"{_options.Settings.Backup} has checkpoint {newer} of '{_options.Folder.Name}', and this node "
            + $"only checkpoint {own}.";
        await _sender.TellEndedAsync(new BackupEnded(128 + Libc.SigKill) { Switchover = true }, awaitsAnswer: false)
            .ConfigureAwait(false);
        if (await PartnerQuery.AwaitServingAsync(_options, SwitchoverTimeout).ConfigureAwait(false))
        {
            await primary.ConcedeAsync(hasResponded: true, cancellation).ConfigureAwait(false);
            throw new CheckpointFailedException(
                $"{found} The program has continued there. This node can become its backup: ccrctl artemis backup "
                + _options.Folder.InShell);
        }

        if (IsPaired)
        {
            throw new CheckpointFailedException(
                $"{found} Resume it there. To accept the loss of the newer one instead, restart with --alone.");
        }

        notices.Tell($"{found} That node has not taken over, so the program resumes here.");
    }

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
