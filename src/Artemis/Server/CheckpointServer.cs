using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// The checkpoint server of one group: a CCR Server whose branches are checkpoints of the program that runs under the
/// jacket (docs/CHECKPOINT-FORMAT.md).
/// </summary>
public sealed class CheckpointServer : IAsyncDisposable
{
    /// <summary>How a line of the log begins that says why a periodic checkpoint was not taken.</summary>
    public const string NoCheckpoint = "No periodic checkpoint";

    private const int VainShare = 50; // a program stands for nothing at most for one part in so many

    private readonly CheckpointServerOptions _options;
    private readonly IDisposable _claim;
    private readonly GroupStore _store;
    private readonly CheckpointTaker _taker;
    private readonly MemberGate _gate;
    private readonly GroupBranches _branches;
    private readonly BackupFeed? _backup;
    private readonly CcrServer _server;
    private readonly SemaphoreSlim _taking = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _periodic;
    private readonly Task _telling;
    private Task _compacting = Task.CompletedTask;
    private int _begun; // counts the checkpoints that were asked for
    private int _disposed;

    private CheckpointServer(CheckpointServerOptions options, IDisposable claim, GroupStore store)
    {
        _options = options;
        _claim = claim;
        _store = store;
        _taker = new CheckpointTaker(store, options);
        _gate = new MemberGate(options, store);
        _backup = options.BackupName is null ? null : new BackupFeed(options, store)
        {
            TakenOver = EndProgram,
        };
        _branches = new GroupBranches(store, new Turn(options.TurnPatience, options.Time), TakeAsync, HasEnded)
        {
            Backup = options.BackupName,
        };
        _server = GroupServer.Start(options, store, "artemis", [], _branches);
        _gate.CallSurvivor();
        _periodic = options.Settings.EveryMs > 0 ? Task.Run(TakePeriodicallyAsync) : Task.CompletedTask;
        _telling = _backup?.TellRunningAsync(() => _gate.Runs, _stopping.Token) ?? Task.CompletedTask;
    }

    /// <summary>The Server's name.</summary>
    public string Name => _options.ServerName;

    /// <summary>Ends when the manager knows the Server and all that it found.</summary>
    public Task Registered => _server.Registered;

    /// <summary>Ends when a program is connected.</summary>
    public Task Arrived => _gate.Arrived;

    internal GroupStore Store => _store;

    internal MemberGate Gate => _gate;

    /// <summary>Starts the server of a group.</summary>
    /// <exception cref="IOException">It cannot start; the message is a sentence.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged; the message says where.</exception>
    public static CheckpointServer Start(CheckpointServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return Start(options, OpenedGroup.Open(options.Folder, options.Settings));
    }

    /// <summary>Starts the server of a group that is opened already; it is closed where this fails.</summary>
    internal static CheckpointServer Start(CheckpointServerOptions options, OpenedGroup group)
    {
        try
        {
            return new CheckpointServer(options, group.Claim, group.Store);
        }
        catch
        {
            group.Dispose();
            throw;
        }
    }

    /// <summary>Starts the program again from a checkpoint.</summary>
    /// <param name="request">Which, and how.</param>
    /// <param name="cancellation">Ends the wait for checkpoints in doubt.</param>
    /// <exception cref="CheckpointFailedException">It cannot; the message is a sentence.</exception>
    public Task<RestartReport> RestartAsync(RestartRequest request, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        return new ProgramRestart(_options, _store, _gate, request).RunAsync(cancellation);
    }

    /// <summary>The program has ended by itself: its backup, if there is one, need not go on with it.</summary>
    public Task TellEndedAsync(int exitCode) =>
        _backup?.TryTellAsync(new BackupEnded(exitCode & 0xFF), CancellationToken.None) ?? Task.CompletedTask;

    /// <summary>Takes one checkpoint as an atomic action of its own.</summary>
    /// <exception cref="CcrManagerLostException">The manager is out of reach.</exception>
    /// <exception cref="CcrRefusedException">It was refused.</exception>
    public async Task<CcrOutcome> CheckpointAsync(CancellationToken cancellation = default)
    {
        CcrClient client = await CcrClient.ConnectAsync(_options.ManagerSocket, null, cancellation)
            .ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            return await TakeInActionAsync(client, periodic: false, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Ends. What is promised is kept for the next start; the program goes on by itself.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        await _periodic.ConfigureAwait(false);
        await _telling.ConfigureAwait(false);
        await _server.DisposeAsync().ConfigureAwait(false);
        await _gate.DisposeAsync().ConfigureAwait(false);
        if (_backup is not null)
        {
            await _backup.DisposeAsync().ConfigureAwait(false);
        }

        await _compacting.ConfigureAwait(false);
        _taker.Dispose();
        _store.Dispose();
        _claim.Dispose();
        _taking.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Two of the same program would both write and send, and only one of them commits.</summary>
    private void EndProgram(string node)
    {
        if (_gate.Runs && _options.Folder.Member is { } pid)
        {
            _options.Log($"{node} has taken the program over: process {pid}, the same one, is ended here.");
            _options.Kill(pid);
        }
    }

    private async Task<Taken> TakeAsync(BranchContext branch, CancellationToken cancellation)
    {
        await _taking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            Interlocked.Increment(ref _begun);
            Taken taken = await _taker.TakeAsync(_gate, cancellation).ConfigureAwait(false);
            if (_backup is not null)
            {
                // Noted first: the backup may promise it before we do, and no number is given twice.
                _store.Note(taken);
                bool isAlone = _branches.Periodic.ContainsKey(branch.Action);
                await _backup.BringAsync(branch.Action, isAlone, taken, cancellation).ConfigureAwait(false);
            }

            return taken;
        }
        finally
        {
            _taking.Release();
        }
    }

    /// <summary>Whatever has become of a checkpoint: those that are not committed take room too.</summary>
    private void HasEnded()
    {
        int begun = Volatile.Read(ref _begun);
        if (_compacting.IsCompleted)
        {
            _compacting = Task.Run(() => Tidy(begun));
        }
    }

    private void Tidy(int begun)
    {
        try
        {
            (long Number, long AtNs)[] restartable = _store.Restartable();
            if (restartable.Length > 0)
            {
                _options.Folder.Before.ForgetUntil(restartable.Min(one => one.AtNs), restartable[0].Number);
                _options.Folder.Before.ForgetRepeated(
                    [.. restartable.Select(one => one.AtNs)], () => Volatile.Read(ref _begun) != begun);
            }

            if (_store.IsCompactionDue)
            {
                _store.Compact();
            }
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            _options.Log($"Folding checkpoints failed; nothing is lost: {e.Message}");
        }
    }

    private async Task TakePeriodicallyAsync()
    {
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(_options.Settings.EveryMs), _options.Time);
        CcrClient? client = null;
        DateTimeOffset next = DateTimeOffset.MinValue;
        try
        {
            while (await timer.WaitForNextTickAsync(_stopping.Token).ConfigureAwait(false))
            {
                if (_gate.Runs && _options.Time.GetUtcNow() >= next)
                {
                    client ??= await ConnectAsync().ConfigureAwait(false);
                    await TakeOnePeriodicAsync(client).ConfigureAwait(false);
                    next = _options.Time.GetUtcNow() + (_taker.StoodInVain * VainShare);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Stopping.
        }
        finally
        {
            if (client is not null)
            {
                await client.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task<CcrClient?> ConnectAsync()
    {
        try
        {
            return await CcrClient.ConnectAsync(_options.ManagerSocket, null, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is CcrManagerLostException or CcrRefusedException)
        {
            _options.Log($"{NoCheckpoint}: {e.Message}");
            return null;
        }
    }

    private async Task TakeOnePeriodicAsync(CcrClient? client)
    {
        if (client is null)
        {
            return;
        }

        try
        {
            CcrOutcome outcome = await TakeInActionAsync(client, periodic: true, _stopping.Token).ConfigureAwait(false);
            if (outcome.Refusal is { } refusal && _gate.Runs)
            {
                TellWhyNot(refusal.Text);
            }
        }
        catch (Exception e) when (e is CcrManagerLostException or CcrRefusedException or CcrOutcomeUnknownException)
        {
            TellWhyNot(e.Message);
        }
    }

    private void TellWhyNot(string why) =>
        _options.Log(why.Contains(Turn.Rule, StringComparison.Ordinal) // another one is taken instead
            ? $"A periodic checkpoint is left out: {why}"
            : $"{NoCheckpoint}: {why}");

    private async Task<CcrOutcome> TakeInActionAsync(CcrClient client, bool periodic, CancellationToken cancellation)
    {
        AtomicAction action = await client.OpenAsync(null, cancellation).ConfigureAwait(false);
        await using (action.ConfigureAwait(false))
        {
            if (periodic)
            {
                _branches.Periodic[action.Id] = true;
            }

            try
            {
                await action.TransOpenSubAsync(Name, cancellation).ConfigureAwait(false);
                return await action.TransCloseAsync(CloseAnswer.Done, cancellation).ConfigureAwait(false);
            }
            finally
            {
                _branches.Periodic.TryRemove(action.Id, out _);
            }
        }
    }
}
