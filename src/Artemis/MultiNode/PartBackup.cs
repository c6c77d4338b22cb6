using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// A part's link to the group's backup. <see cref="PartParticipant"/> sends each checkpoint through it, and it sends
/// heartbeats to the home. The home decides whether the backup takes part, and who continues after a failure.
/// </summary>
internal sealed class PartBackup : IAsyncDisposable
{
    private readonly string _node;
    private readonly GroupStore _store;
    private readonly HomeClient _home;
    private readonly BackupSender _sender;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ITimer _living;
    private readonly Task _heartbeats;
    private Task _sendingAhead = Task.CompletedTask;
    private int _hasHeard;

    /// <param name="options">The part's options.</param>
    /// <param name="store">The part's checkpoints.</param>
    /// <param name="hasManager">Whether the part is connected to its node's manager.</param>
    /// <param name="backup">The node.</param>
    /// <param name="line">Leads to the home.</param>
    /// <param name="isWaiting">The part has no processes: it need not be sure before it gives up.</param>
    internal PartBackup(
        CheckpointServerOptions options, GroupStore store, Func<bool> hasManager, string backup, HomeClient line,
        bool isWaiting)
    {
        (_node, _store, _home) = (options.Node, store, line);
        options = options with { Settings = options.Settings with { Backup = backup } };
        _sender = new BackupSender(options, store)
        {
            HasSent = isWaiting,
            Heard = () => Volatile.Write(ref _hasHeard, 1),
            TakenOver = node => line.Dismiss(
                $"{node} has taken the group '{options.Folder.Name}' over, including this part. The part is stopped "
                + "here, and its local checkpoints are out of date."),
        };
        _living = options.Time.CreateTimer(
            _ => line.Say(new PartAlive(hasManager(), Interlocked.Exchange(ref _hasHeard, 0) != 0)), null,
            TimeSpan.Zero, PartLimits.HeartbeatInterval);
        _heartbeats = _sender.SendHeartbeatsAsync(
            runs: static () => true, isWhole: static () => true, givesWay: static () => false, null, _stopping.Token);
    }

    /// <summary>Completes when all that the checkpoint needs is durable at the backup.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal async Task SendAsync(
        BranchContext branch, CheckpointBarrier barrier, StoredCheckpoint taken, CancellationToken cancellation)
    {
        _store.Append(taken); // the backup may promise it before we do, and no number is given twice
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task bringing = _sender.SendAsync(branch.Action, isAlone: false, taken, null, [], limit.Token);
        if (await Task.WhenAny(bringing, barrier.Refused, branch.RollbackOrdered).ConfigureAwait(false) == bringing)
        {
            await bringing.ConfigureAwait(false);
            return;
        }

        await limit.CancelAsync().ConfigureAwait(false);
        await bringing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _sender.Disconnect();
        throw new CheckpointFailedException(
            barrier.Refuse($"{branch.Action} was rolled back before the backup had its checkpoint."));
    }

    /// <summary>Sends the last checkpoint outside any transaction, and reports the result to the home.</summary>
    internal void SendAhead() => _sendingAhead = SendAheadAsync(_sendingAhead);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _living.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_heartbeats, _sendingAhead).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _sender.DisposeAsync().ConfigureAwait(false);
    }

    private async Task SendAheadAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        string failure = "";
        try
        {
            // One that has joined a moment ago has none, and is as far as it can be.
            if (_store.Live is { } last)
            {
                await _sender.SendAheadAsync(last.Number, _stopping.Token).ConfigureAwait(false);
            }
        }
        catch (CheckpointFailedException failed)
        {
            _sender.Disconnect();
            failure = $"On {_node}: {failed.Message}";
        }

        _home.Say(new PartAhead(failure));
    }
}
