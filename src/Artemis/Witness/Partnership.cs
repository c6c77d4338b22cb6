using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The pairings of a primary that has a witness. When its backup fails it claims the pairing, and goes on alone if it
/// wins; when the backup is back, it brings it up to date and pairs again.
/// </summary>
internal sealed class Partnership(CheckpointServerOptions options, GroupStore store, GroupHome? home) : IAsyncDisposable
{
    private const int RoundsAheadMost = 5;
    private static readonly TimeSpan QuickEnough = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LastPause = TimeSpan.FromMinutes(1);

    private readonly WitnessLine _witness = new(options);
    private readonly Bell _trouble = new();
    private readonly Bell _paired = new();
    private volatile Term _term = new(Pairing.Read(options.Folder));
    private volatile bool _isToPair;
    private volatile bool _hasCommitted; // in this pairing
    private volatile string _why = "";

    /// <summary>The present pairing, and what is cancelled when it is over; null: the primary is alone.</summary>
    internal (BackupPairing Pairing, CancellationToken Over)? Now =>
        _term is { Pairing: { Role: not PairingRole.Alone } pairing } term
            ? (new BackupPairing(pairing.Id, NodeName.Parse(options.Node)), term.Over.Token)
            : null;

    /// <summary>Before the program starts here.</summary>
    /// <exception cref="CheckpointFailedException">It may not; the message says why.</exception>
    internal async Task SettleAsync(Action<string> tell, CancellationToken cancellation)
    {
        if (options.Settings.Witness == options.Node)
        {
            throw new CheckpointFailedException("The witness is a third node: it would be lost with this one.");
        }

        Pairing pairing = _term.Pairing ?? Pairing.Begin(options.Settings).Write(options.Folder);
        if (pairing.Lacks(store) is { } lack)
        {
            throw new CheckpointFailedException($"{lack} If that node is lost for good, restart with --alone.");
        }

        bool hasChanged = (pairing.Partner, pairing.Witness) != (options.Settings.Backup, options.Settings.Witness);
        string? winner = pairing.Role switch
        {
            PairingRole.Primary when !hasChanged =>
                await AskAsync(pairing, isNew: _term.Pairing is null, tell, cancellation).ConfigureAwait(false),
            PairingRole.Primary or PairingRole.Backup =>
                await _witness.ClaimAsync(pairing, tell, cancellation).ConfigureAwait(false),
            _ => null,
        };
        _term = new Term(winner is null ? pairing : pairing.WonBy(winner).Write(options.Folder));
        if (_term.Pairing!.Role == PairingRole.Outdated)
        {
            throw new CheckpointFailedException(
                $"The program of '{options.Folder.Name}' has gone on at {pairing.Partner}, and the checkpoints here "
                + $"are out of date. This node can keep its backup: ccrctl artemis backup {options.Folder.InShell}");
        }
    }

    /// <summary>The backup has kept a checkpoint from being committed.</summary>
    internal void Fail(UInt128 pairing, string why)
    {
        if (_term.Pairing is { Role: PairingRole.Primary } now && now.Id == pairing)
        {
            _why = why;
            _trouble.Ring();
        }
    }

    internal void Committed() => _hasCommitted |= Now is not null;

    /// <summary>Between two checkpoints of the server's own: so none that was begun alone lets answers go.</summary>
    internal void PairIfDue()
    {
        if (_isToPair)
        {
            _trouble.Silence();
            _term = new Term(Pairing.Begin(options.Settings).Write(options.Folder));
            (_isToPair, _hasCommitted) = (false, false);
            options.Log($"{options.Settings.Backup} keeps the backup again.");
            _paired.Ring();
        }
    }

    /// <summary>Until it is cancelled, or the other node has won.</summary>
    /// <param name="feed">Leads to the backup.</param>
    /// <param name="wanted">Rung when a checkpoint is to be taken.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <returns>That node.</returns>
    internal async Task<string> RunAsync(BackupFeed feed, Bell wanted, CancellationToken cancellation)
    {
        for (TimeSpan pause = FirstPause; ;)
        {
            if (_term is { Pairing: { Role: PairingRole.Primary } pairing } term)
            {
                string winner = await EndOfAsync(pairing, cancellation).ConfigureAwait(false);
                Pairing over = pairing.WonBy(winner).Write(options.Folder);
                if (over.Role == PairingRole.Outdated)
                {
                    return winner;
                }

                _term = new Term(over);
                options.Log($"{Partner.GoesOnAlone}, as the witness allows: {_why}");
                await term.Over.CancelAsync().ConfigureAwait(false);
                feed.HangUp();
                wanted.Ring();

                // A backup that takes segments and then fails would hold answers up again and again.
                pause = _hasCommitted ? FirstPause : TimeSpan.FromTicks(Math.Min(pause.Ticks * 2, LastPause.Ticks));
                await Task.Delay(pause, options.Time, cancellation).ConfigureAwait(false);
            }

            await BringUpToDateAsync(feed, wanted, cancellation).ConfigureAwait(false);
            _isToPair = true;
            wanted.Ring();
            await _paired.WaitAsync(Timeout.InfiniteTimeSpan, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _witness.DisposeAsync();

    /// <summary>
    /// Waits for trouble, and claims the pairing; the result is who has won. A part that is lost looks like trouble
    /// with the backup, but then only the backup could go on: nothing is claimed before all parts were heard of again.
    /// </summary>
    private async Task<string> EndOfAsync(Pairing pairing, CancellationToken cancellation)
    {
        while (true)
        {
            await _trouble.Rung.WaitAsync(cancellation).ConfigureAwait(false);
            if (home is null || await home.Pulse.AreWellAsync(cancellation).ConfigureAwait(false))
            {
                return await _witness.ClaimAsync(pairing, options.Log, cancellation).ConfigureAwait(false);
            }

            do
            {
                if (await WinnerOfAsync(pairing, cancellation).ConfigureAwait(false) is { } winner)
                {
                    return winner;
                }
            }
            while (!await home.Pulse.AreWellAsync(cancellation).ConfigureAwait(false));

            _trouble.Silence(); // if it was the backup's too, it comes again
        }
    }

    /// <summary>Null: nobody has won, as far as can be told.</summary>
    private async Task<string?> WinnerOfAsync(Pairing pairing, CancellationToken cancellation)
    {
        try
        {
            return await _witness.AskAsync(pairing, cancellation).ConfigureAwait(false);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>
    /// A primary needs no witness as long as it has its backup. With neither it waits: it could commit nothing, and
    /// might draw the callers away from a backup that has taken over.
    /// </summary>
    private async Task<string?> AskAsync(
        Pairing pairing, bool isNew, Action<string> tell, CancellationToken cancellation)
    {
        for (bool hasTold = false; ; hasTold = true)
        {
            try
            {
                return await _witness.AskAsync(pairing, cancellation).ConfigureAwait(false);
            }
            catch (IOException failed)
            {
                if (isNew || await HasBackupAsync(cancellation).ConfigureAwait(false))
                {
                    options.Log($"{Partner.NoWitness} {pairing.Witness}; nobody could go on alone: {failed.Message}");
                    return null;
                }

                if (!hasTold)
                {
                    tell($"Waiting for the witness {pairing.Witness} or the backup {pairing.Partner}. If both are lost "
                        + "for good, restart with --alone.");
                }
            }

            await Task.Delay(FirstPause, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<bool> HasBackupAsync(CancellationToken cancellation)
    {
        try
        {
            Place place = await ServerAddress.FindAsync(options.LocationSocket!, options.BackupName!, cancellation)
                .ConfigureAwait(false);
            return place.Kind == BackupServer.Kind;
        }
        catch (Exception e) when (e is IOException or CcrRefusedException)
        {
            return false;
        }
    }

    /// <summary>Answers do not wait meanwhile. Each round brings what has changed during the one before.</summary>
    private async Task BringUpToDateAsync(BackupFeed feed, Bell wanted, CancellationToken cancellation)
    {
        string? told = null;
        for (int rounds = 0; rounds < RoundsAheadMost;)
        {
            long began = options.Time.GetTimestamp();
            try
            {
                await feed.BringAheadAsync(store.Live?.Number ?? Missing(wanted), cancellation).ConfigureAwait(false);
                await (home?.BringAheadAsync(feed, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
                rounds = options.Time.GetElapsedTime(began) < QuickEnough ? RoundsAheadMost : rounds + 1;
            }
            catch (CheckpointFailedException failed)
            {
                if (told != failed.Message)
                {
                    options.Log(told = failed.Message);
                }

                await Task.Delay(FirstPause, options.Time, cancellation).ConfigureAwait(false);
            }
        }

        static long Missing(Bell wanted)
        {
            wanted.Ring();
            throw new CheckpointFailedException("The backup is brought up to date when there is a checkpoint.");
        }
    }

    private sealed record Term(Pairing? Pairing)
    {
        internal CancellationTokenSource Over { get; } = new();
    }
}
