using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// A part's dealings with the group's backup. It brings its own checkpoints there, and tells its home that it lives;
/// whether the backup takes part in an action, and who goes on after a loss, is the home's affair.
/// </summary>
internal sealed class PartBackup : IAsyncDisposable
{
    private readonly CheckpointServer _server;
    private readonly HomeLine _line;
    private readonly BackupFeed _feed;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ITimer _living;
    private readonly Task _telling;
    private Task _bringingAhead = Task.CompletedTask;
    private int _hasHeard;

    /// <param name="server">The part's.</param>
    /// <param name="backup">The node.</param>
    /// <param name="line">Leads to the home.</param>
    /// <param name="isWaiting">The part has no processes: it need not be sure before it gives up.</param>
    internal PartBackup(CheckpointServer server, string backup, HomeLine line, bool isWaiting)
    {
        (_server, _line) = (server, line);
        CheckpointServerOptions options = server.Options;
        options = options with { Settings = options.Settings with { Backup = backup } };
        _feed = new BackupFeed(options, server.Store)
        {
            HasBrought = isWaiting,
            Heard = () => Volatile.Write(ref _hasHeard, 1),
            TakenOver = node => line.Dismiss(
                $"{node} has taken the group '{options.Folder.Name}' over, and this part with it: it is ended here, "
                + "and its checkpoints here are out of date."),
        };
        _living = options.Time.CreateTimer(
            _ => line.Say(new PartAlive(server.HasManager, Interlocked.Exchange(ref _hasHeard, 0) != 0)), null,
            TimeSpan.Zero, PartLimits.AliveEvery);
        _telling = _feed.TellRunningAsync(static () => true, static () => true, null, _stopping.Token);
    }

    /// <summary>Ends when all that the checkpoint needs is durable at the backup.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal async Task BringAsync(BranchContext branch, Meeting meeting, Taken taken, CancellationToken cancellation)
    {
        _server.Store.Note(taken); // the backup may promise it before we do, and no number is given twice
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task bringing = _feed.BringAsync(branch.Action, isAlone: false, taken, null, [], limit.Token);
        if (await Task.WhenAny(bringing, meeting.Refused, branch.RollbackOrdered).ConfigureAwait(false) == bringing)
        {
            await bringing.ConfigureAwait(false);
            return;
        }

        await limit.CancelAsync().ConfigureAwait(false);
        await bringing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _feed.HangUp();
        throw new CheckpointFailedException(
            meeting.Refuse($"{branch.Action} was rolled back before the backup had its checkpoint."));
    }

    /// <summary>Brings the last checkpoint outside any action, and tells the home how that went.</summary>
    internal void BringAhead() => _bringingAhead = BringAheadAsync(_bringingAhead);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _living.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_telling, _bringingAhead).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _feed.DisposeAsync().ConfigureAwait(false);
    }

    private async Task BringAheadAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        string failure = "";
        try
        {
            // One that has joined a moment ago has none, and is as far as it can be.
            if (_server.Store.Live is { } last)
            {
                await _feed.BringAheadAsync(last.Number, _stopping.Token).ConfigureAwait(false);
            }
        }
        catch (CheckpointFailedException failed)
        {
            _feed.HangUp();
            failure = $"On {_server.Options.Node}: {failed.Message}";
        }

        _line.Say(new PartAhead(failure));
    }
}
