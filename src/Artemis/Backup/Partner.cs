using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The backup, as the checkpoint server sees it: a branch of each checkpoint's action. Without a witness it always is;
/// with one, as long as the two are paired.
/// </summary>
internal sealed class Partner : IAsyncDisposable
{
    /// <summary>How lines of the log begin that a user has to see.</summary>
    internal const string GoesOnAlone = "The program goes on without its backup";

    /// <inheritdoc cref="GoesOnAlone"/>
    internal const string NoWitness = "No word from the witness";

    private static readonly TimeSpan AloneAfterDefault = TimeSpan.FromSeconds(2);

    private readonly CheckpointServerOptions _options;
    private readonly Action<string> _takenOver;
    private readonly BackupFeed _feed;
    private readonly GroupHome? _home;
    private readonly Partnership? _partnership;
    private readonly CancellationTokenSource _stopping = new();
    private Task _telling = Task.CompletedTask;
    private Task? _pairing;
    private long _heardAt; // or when the server's own work has last ended
    private volatile bool _isTaking;

    /// <param name="options">The group.</param>
    /// <param name="store">What it keeps.</param>
    /// <param name="takenOver">Told the node that runs the program now: it must not run here too.</param>
    /// <param name="home">Null: the group is on one node.</param>
    internal Partner(CheckpointServerOptions options, GroupStore store, Action<string> takenOver, GroupHome? home)
    {
        (_options, _takenOver, _home) = (options, takenOver, home);
        home?.Pulse.Brings = Heard;
        _partnership = options.Settings.Witness is null ? null : new Partnership(options, store, home);
        _feed = new BackupFeed(options, store)
        {
            TakenOver = _partnership is null ? takenOver : node => Fail(Now, $"{node} serves the group itself."),
            Heard = Heard,
        };
    }

    /// <summary>How the backup takes part in an action that begins now; null: not at all.</summary>
    internal Part? Now => _partnership is null ? new Part(null, CancellationToken.None)
        : _partnership.Now is var (pairing, over) ? new Part(pairing, over)
        : null;

    private TimeSpan AloneAfter => _options.Settings.AloneAfterMs > 0
        ? TimeSpan.FromMilliseconds(_options.Settings.AloneAfterMs)
        : AloneAfterDefault;

    /// <inheritdoc cref="BackupFeed.TellRunningAsync"/>
    internal void StartTelling(Func<bool> runs, Callers? callers) =>
        _telling = _feed.TellRunningAsync(runs, () => _home?.Pulse.IsWhole ?? true, callers, _stopping.Token);

    /// <inheritdoc cref="Partnership.SettleAsync"/>
    internal async Task SettleAsync(Bell wanted, Action<string> tell, CancellationToken cancellation)
    {
        if (_partnership is not null && _pairing is null)
        {
            await _partnership.SettleAsync(tell, cancellation).ConfigureAwait(false);
            _pairing = Task.Run(() => KeepPairedAsync(_partnership, wanted), CancellationToken.None);
        }
    }

    /// <inheritdoc cref="Partnership.PairIfDue"/>
    internal void PairIfDue() => _partnership?.PairIfDue();

    /// <summary>Makes the backup a branch of an action, unless the primary is alone.</summary>
    /// <exception cref="CcrRefusedException">It takes no part.</exception>
    internal async Task BeginAsync(BranchContext branch, CancellationToken cancellation)
    {
        if ((branch.Tag = Now) is Part part)
        {
            await WithinAsync(
                part, limit => branch.TransOpenSubAsync(_options.BackupName!, limit),
                why => new CcrRefusedException(new Refusal(RefusalCode.Resource, why)), cancellation)
                .ConfigureAwait(false);
        }
    }

    /// <summary>The same for the backups of the parts, once the home knows who takes part.</summary>
    /// <exception cref="CcrRefusedException">One takes no part.</exception>
    /// <exception cref="CheckpointFailedException">The backup has no room for one, or is given up.</exception>
    internal async Task BeginPartsAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (branch.Tag is not Part part || _home?.PartsOfCut is not { } parts)
        {
            return;
        }

        await WithinAsync(part, async limit =>
        {
            await _feed.AskForRoomAsync(parts, limit).ConfigureAwait(false);
            await Task.WhenAll(parts.Select(one => branch.TransOpenSubAsync(
                GroupSettings.ServerNameOf(_options.Settings.Backup!, _options.Folder, one), limit)))
                .ConfigureAwait(false);
        }, why => new CheckpointFailedException(why), cancellation).ConfigureAwait(false);
    }

    /// <summary>While the server takes a checkpoint, it is not the backup that keeps it waiting.</summary>
    internal void Takes(bool isTaking)
    {
        Heard();
        _isTaking = isTaking;
    }

    /// <summary>Ends when all that the checkpoint needs is durable at the backup.</summary>
    /// <exception cref="CheckpointFailedException">It is not there; the message says why.</exception>
    internal Task BringAsync(Part part, AtomicActionId action, bool isAlone, Taken taken, CancellationToken cancel) =>
        WithinAsync(
            part, limit => _feed.BringAsync(action, isAlone, taken, part.Pairing, _home?.PartsOfCut ?? [], limit),
            why => new CheckpointFailedException(why), cancel);

    /// <summary>Until the result is disposed of, a backup that makes no headway is given up.</summary>
    internal IDisposable? Watch(Part? part)
    {
        long since = _options.Time.GetTimestamp();
        return part?.Pairing is null ? null : _options.Time.CreateTimer(_ =>
        {
            if (!_isTaking && _options.Time.GetElapsedTime(Math.Max(since, Volatile.Read(ref _heardAt))) >= AloneAfter)
            {
                Fail(part, $"It has kept a checkpoint waiting for {AloneAfter.TotalSeconds:0.#} s.");
            }
        }, null, AloneAfter, AloneAfter / 8);
    }

    /// <inheritdoc cref="Partnership.Fail"/>
    internal void Fail(Part? part, string why)
    {
        if (part?.Pairing is { } pairing)
        {
            _partnership!.Fail(pairing.Id, why);
        }
    }

    internal void Committed() => _partnership?.Committed();

    /// <summary>True when no backup will go on with a program that has ended by itself.</summary>
    internal async Task<bool> TellEndedAsync(int exitCode)
    {
        bool isPaired = Now is not null;
        bool awaits = isPaired && _options.Settings.Doors.Count > 0 && DoorKeeper.IsOwnEnd(exitCode);
        return await _feed.TellEndedAsync(exitCode, awaits).ConfigureAwait(false) || !isPaired;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _telling.ConfigureAwait(false);
        await (_pairing ?? Task.CompletedTask).ConfigureAwait(false);
        await _feed.DisposeAsync().ConfigureAwait(false);
        await (_partnership?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        _stopping.Dispose();
    }

    private void Heard() => Volatile.Write(ref _heardAt, _options.Time.GetTimestamp());

    private async Task WithinAsync(
        Part part, Func<CancellationToken, Task> work, Func<string, Exception> givenUp, CancellationToken cancellation)
    {
        using IDisposable? watch = Watch(part);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, part.Over);
        try
        {
            await work(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw givenUp($"The backup {_options.BackupName} is given up: try again.");
        }
        catch (Exception e) when (e is CcrRefusedException or CheckpointFailedException)
        {
            Fail(part, e.Message);
            throw;
        }
    }

    private async Task KeepPairedAsync(Partnership partnership, Bell wanted)
    {
        while (true)
        {
            try
            {
                _takenOver(await partnership.RunAsync(_feed, wanted, _stopping.Token).ConfigureAwait(false));
                return;
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (IOException failed)
            {
                _options.Log($"The witness' word cannot be noted, and is asked for again: {failed.Message}");
                await Task.Delay(AloneAfter, _options.Time, _stopping.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>The backup's part in one action.</summary>
    /// <param name="Pairing">Null: there is no witness.</param>
    /// <param name="Over">Cancelled when the primary goes on alone.</param>
    internal sealed record Part(BackupPairing? Pairing, CancellationToken Over);
}
