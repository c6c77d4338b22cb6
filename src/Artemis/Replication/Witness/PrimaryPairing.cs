using Ccr.Artemis.Storage;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// The primary's side of the witness protocol, run by <see cref="BackupBranch"/>. When the backup fails, it claims the
/// pairing, and continues alone if it wins. When the backup returns, it lets it catch up, and pairs again.
/// </summary>
internal sealed class PrimaryPairing(CheckpointServerOptions options, GroupStore store, IRemoteParts? parts)
    : IAsyncDisposable
{
    private const int RoundsAheadMax = 5;
    private const int ProbesPerTransaction = 4; // a probe has four flushes, and a transaction 13
    private static readonly TimeSpan QuickEnough = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan SlowDisk = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LastPause = TimeSpan.FromMinutes(1);

    private readonly WitnessClient _witness = new(options);
    private readonly Lock _writing = new();
    private readonly AsyncSignal _trouble = new();
    private readonly AsyncSignal _paired = new();
    private volatile Term _term = new(Pairing.Read(options.Folder));
    private volatile bool _isToPair;
    private volatile bool _hasCommitted; // in this pairing
    private volatile bool _hasCommittedSinceTrouble;
    private volatile string _why = "";
    private volatile WitnessAnswer? _movingTo; // of a reinstalled witness, until the backup has agreed to it

    /// <summary>The present pairing, and what is cancelled when it is over; null: the primary is alone.</summary>
    internal (BackupPairing Pairing, CancellationToken Over)? Now =>
        _term is { Pairing: { Role: not PairingRole.Alone } pairing } term
            ? (ToMessage(pairing), term.Over.Token)
            : null;

    internal required PrimaryDisk Disk { get; init; }

    /// <summary>How long the backup may delay a checkpoint.</summary>
    internal required TimeSpan AloneAfter { get; init; }

    /// <summary>Null before the first start.</summary>
    internal Pairing? Current => _term.Pairing;

    /// <summary>Why the backup was last given up, or why it does not catch up.</summary>
    internal string Why => _why;

    internal StatusProblem? WitnessProblem =>
        Current is { Role: PairingRole.Primary } pairing ? _witness.ProblemWith(pairing) : null;

    /// <summary>Before the program starts here.</summary>
    /// <exception cref="CheckpointFailedException">It may not; the message says why.</exception>
    internal async Task SettleAsync(ILogger notices, CancellationToken cancellation)
    {
        if (options.Settings.Witness == options.Node)
        {
            throw new CheckpointFailedException(
                "The witness must be a third node. Otherwise it would be lost together with this one.");
        }

        Pairing pairing = _term.Pairing ?? Pairing.Begin(options.Settings).Write(options.Folder);
        if (pairing.Lacks(store) is { } lack)
        {
            throw new CheckpointFailedException($"{lack} If that node is permanently lost, restart with --alone.");
        }

        bool hasChanged = (pairing.Partner, pairing.Witness) != (options.Settings.Backup, options.Settings.Witness);
        string? winner = pairing.Role switch
        {
            PairingRole.Primary when !hasChanged =>
                await AskAsync(pairing, isNew: _term.Pairing is null, notices, cancellation).ConfigureAwait(false),
            PairingRole.Primary or PairingRole.Backup =>
                await _witness.ClaimAsync(() => pairing, notices, cancellation).ConfigureAwait(false),
            _ => null,
        };
        _term = new Term(winner is null ? pairing : pairing.WonBy(winner).Write(options.Folder));
        if (_term.Pairing!.Role == PairingRole.Outdated)
        {
            throw new CheckpointFailedException(
                $"The program of '{options.Folder.Name}' has continued on {pairing.Partner}, and the checkpoints here "
                + $"are out of date. This node can become its backup: ccrctl artemis backup {options.Folder.InShell}");
        }
    }

    /// <summary>The backup has kept a checkpoint from being committed.</summary>
    internal void Fail(UInt128 pairing, string why)
    {
        if (_term.Pairing is { Role: PairingRole.Primary } now && now.Id == pairing)
        {
            _why = why;
            _trouble.Set();
        }
    }

    /// <summary>The backup has committed too, so it had not taken over, and has stored the offered register.</summary>
    internal void Committed()
    {
        _hasCommitted |= Now is not null;
        _hasCommittedSinceTrouble = true;
        if (_movingTo is { } witness)
        {
            Bind(witness.Register);
            _movingTo = null;
        }
    }

    /// <summary>Notices a failover or another register even while no checkpoint is due.</summary>
    internal Task ProbeAsync(AsyncSignal wanted, CancellationToken cancellation) => _witness.ProbeAsync(
        () => Current,
        (pairing, winner) =>
        {
            if (winner is not null)
            {
                Fail(pairing.Id, $"{winner} has won at the witness.");
            }
            else if (OtherRegister() is not null)
            {
                wanted.Set();
            }
        },
        cancellation);

    /// <summary>Ends the pairing after a switchover. If the backup has not responded, the witness decides.</summary>
    /// <returns>Whether the backup has won.</returns>
    internal async Task<bool> ConcedeAsync(bool hasResponded, CancellationToken cancellation)
    {
        Pairing pairing = Current!;
        string winner = hasResponded ? pairing.Partner : await _witness
            .ClaimAsync(() => pairing, options.Events, cancellation).ConfigureAwait(false);
        return End(pairing, winner) == PairingRole.Outdated;
    }

    /// <summary>
    /// Called between two scheduled checkpoints, so that none that began unpaired releases responses.
    /// </summary>
    internal void PairIfDue()
    {
        if (_isToPair)
        {
            _trouble.Reset();
            _term = new Term(Pairing.Begin(options.Settings).Write(options.Folder));
            (_isToPair, _hasCommitted, _movingTo) = (false, false, null);
            options.Events.PairedAgain(options.Settings.Backup!);
            _paired.Set();
        }

        if (OtherRegister() is { } witness)
        {
            // The backup may have won in the previous register. Only its next commit proves that it has not.
            _movingTo = Current!.IsBound ? witness : null;
            Bind(_movingTo is null ? witness.Register : Pairing.NoRegister);
        }
    }

    /// <summary>Until it is cancelled, or the other node has won.</summary>
    /// <param name="sender">Leads to the backup.</param>
    /// <param name="wanted">Set when a checkpoint is to be taken.</param>
    /// <param name="lost">Told that node, before anything is written to this node's disk.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task RunAsync(
        BackupSender sender, AsyncSignal wanted, Action<string> lost, CancellationToken cancellation)
    {
        Backoff backoff = new(FirstPause, LastPause, options.Time);
        _ = backoff.Next(); // the shortest delay is only for a pairing that has committed something
        while (true)
        {
            if (_term is { Pairing: { Role: PairingRole.Primary } pairing } term)
            {
                string winner = await EndOfAsync(pairing, cancellation).ConfigureAwait(false);
                if (winner == pairing.Partner)
                {
                    lost(winner);
                }

                if (End(pairing, winner) == PairingRole.Outdated)
                {
                    return;
                }

                options.Events.ContinuingAlone(_why);
                await term.Over.CancelAsync().ConfigureAwait(false);
                sender.Disconnect();
                wanted.Set();

                // A backup that takes segments and then fails would hold answers up again and again.
                if (_hasCommitted)
                {
                    backoff.Reset();
                }

                await backoff.WaitAsync(cancellation).ConfigureAwait(false);
            }

            await CatchUpAsync(sender, wanted, cancellation).ConfigureAwait(false);
            _isToPair = true;
            wanted.Set();
            await _paired.WaitAsync(Timeout.InfiniteTimeSpan, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _witness.DisposeAsync();

    private BackupPairing ToMessage(Pairing pairing) => new(pairing.Id, NodeName.Parse(options.Node))
    {
        Register = _movingTo is { } witness ? witness.Register : pairing.Register,
    };

    private WitnessAnswer? OtherRegister() =>
        Current is { Role: PairingRole.Primary } pairing && _witness.Latest is { } latest
        && latest.Register != pairing.Register ? latest : null;

    private void Bind(UInt128? register)
    {
        lock (_writing)
        {
            if (Current is { Role: PairingRole.Primary } pairing && pairing.Register != register)
            {
                _term = _term with { Pairing = (pairing with { Register = register }).Write(options.Folder) };
            }
        }
    }

    private PairingRole End(Pairing pairing, string winner)
    {
        lock (_writing)
        {
            _term = new Term(pairing.WonBy(winner).Write(options.Folder));
            return Current!.Role;
        }
    }

    /// <summary>
    /// Waits for a failure, claims the pairing, and returns the winner. A lost part looks like a failure of the backup,
    /// but then only the backup could continue. So nothing is claimed until all parts have responded again.
    /// </summary>
    private async Task<string> EndOfAsync(Pairing pairing, CancellationToken cancellation)
    {
        while (true)
        {
            await _trouble.Signaled.WaitAsync(cancellation).ConfigureAwait(false);
            _hasCommittedSinceTrouble = false;
            if (await AwaitOwnDiskAsync(pairing, cancellation).ConfigureAwait(false) is { } other)
            {
                return other;
            }

            if (_hasCommittedSinceTrouble)
            {
                _trouble.Reset();
                continue;
            }

            if (parts is null || await parts.AreWellAsync(cancellation).ConfigureAwait(false))
            {
                return await _witness.ClaimAsync(() => Current!, options.Events, cancellation)
                    .ConfigureAwait(false);
            }

            do
            {
                if (await WinnerOfAsync(pairing, cancellation).ConfigureAwait(false) is { } winner)
                {
                    return winner;
                }
            }
            while (!await parts.AreWellAsync(cancellation).ConfigureAwait(false));

            _trouble.Reset(); // if it was the backup's too, it comes again
        }
    }

    /// <summary>
    /// A claim would end the backup's right to take over, so this node must be able to commit alone. If its own disk
    /// was slow, the backup gets its full time again. Returns the winner, if there is one meanwhile.
    /// </summary>
    private async Task<string?> AwaitOwnDiskAsync(Pairing pairing, CancellationToken cancellation)
    {
        long? worksSince = null;
        for (bool hasFailed = false; !_hasCommittedSinceTrouble;)
        {
            long began = options.Time.GetTimestamp();
            Task<string?> probe = Disk.ProbeAsync();
            await ((Task)probe).WaitAsync(SlowDisk, options.Time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            hasFailed |= probe is not { IsCompletedSuccessfully: true, Result: null };
            if (!hasFailed)
            {
                break;
            }

            TimeSpan took;
            do
            {
                took = options.Time.GetElapsedTime(began);
                if (await WinnerOfAsync(pairing, cancellation).ConfigureAwait(false) is { } winner)
                {
                    return winner;
                }

                await Task.Delay(SlowDisk, options.Time, cancellation).ConfigureAwait(false);
            }
            while (!probe.IsCompleted);

            bool works = await probe.ConfigureAwait(false) is null;
            worksSince = works ? worksSince ?? options.Time.GetTimestamp() : null;
            if (worksSince is { } since
                && options.Time.GetElapsedTime(since) >= AloneAfter + (took * ProbesPerTransaction))
            {
                break;
            }
        }

        return null;
    }

    /// <summary>Null if no node has won, or the witness is unreachable.</summary>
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
    /// might draw the clients away from a backup that has taken over.
    /// </summary>
    private async Task<string?> AskAsync(
        Pairing pairing, bool isNew, ILogger notices, CancellationToken cancellation)
    {
        string? winner = null;
        bool hasTold = false;
        await Poll.UntilAsync(TryAskAsync, FirstPause, options.Time, cancellation).ConfigureAwait(false);
        return winner;

        async ValueTask<bool> TryAskAsync()
        {
            try
            {
                winner = await _witness.AskAsync(pairing, cancellation).ConfigureAwait(false);
                return true;
            }
            catch (IOException failed)
            {
                if (isNew || await HasBackupAsync(cancellation).ConfigureAwait(false))
                {
                    options.Events.PrimaryWithoutWitness(pairing.Witness, failed.Message);
                    return true;
                }

                if (!hasTold)
                {
                    hasTold = true;
                    notices.Tell(
                        $"Waiting for the witness {pairing.Witness} or the backup {pairing.Partner}. If both are "
                        + $"permanently lost, restart with --alone. The witness: {failed.Message}");
                }

                return false;
            }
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

    /// <summary>
    /// Responses are not delayed meanwhile. Each round sends what has changed during the previous one.
    /// </summary>
    private async Task CatchUpAsync(BackupSender sender, AsyncSignal wanted, CancellationToken cancellation)
    {
        FailureLog failures = new(why => options.Events.CatchUpFailed(_why = why));
        for (int rounds = 0; rounds < RoundsAheadMax;)
        {
            long began = options.Time.GetTimestamp();
            try
            {
                await sender.SendAheadAsync(store.Live?.Number ?? Missing(wanted), cancellation).ConfigureAwait(false);
                await (parts?.SendAheadAsync(sender, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
                rounds = options.Time.GetElapsedTime(began) < QuickEnough ? RoundsAheadMax : rounds + 1;
            }
            catch (CheckpointFailedException failed)
            {
                failures.Say(failed.Message);
                await Task.Delay(FirstPause, options.Time, cancellation).ConfigureAwait(false);
            }
        }

        static long Missing(AsyncSignal wanted)
        {
            wanted.Set();
            throw new CheckpointFailedException("The backup will catch up once there is a checkpoint.");
        }
    }

    private sealed record Term(Pairing? Pairing)
    {
        internal CancellationTokenSource Over { get; } = new();
    }
}
