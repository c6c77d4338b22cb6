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

    private readonly CheckpointServerOptions _options;
    private readonly IDisposable _claim;
    private readonly GroupStore _store;
    private readonly CheckpointTaker _taker;
    private readonly MemberGate _gate;
    private readonly GroupBranches _branches;
    private readonly Partner? _backup;
    private readonly DoorKeeper? _doors;
    private readonly IParts? _parts;
    private readonly OwnCheckpoints _own;
    private readonly Bell _wanted = new();
    private readonly CcrServer _server;
    private readonly SemaphoreSlim _taking = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _periodic;
    private Task _closingDoors = Task.CompletedTask;
    private Task _compacting = Task.CompletedTask;
    private int _begun; // counts the checkpoints that were asked for
    private int _disposed;

    private CheckpointServer(CheckpointServerOptions options, IDisposable claim, GroupStore store)
    {
        GroupHome? home = options.Settings.Listen is null ? null : new GroupHome(options, store);
        _parts = home ?? options.Part;
        options = _parts is null ? options : options with { Parties = [.. options.Parties, _parts] };
        _doors = options.Settings.Doors.Count > 0 ? new DoorKeeper(options, _wanted) : null;
        _options = options = _doors is null ? options : options with { Parties = [.. options.Parties, _doors] };
        _claim = claim;
        _store = store;
        _taker = new CheckpointTaker(store, options);
        _gate = new MemberGate(options, store);
        _backup = options is { BackupName: not null, Part: null } // a part's backup is its home's choice
            ? new Partner(options, store, EndProgram, home)
            : null;
        Turn = new Turn(options.TurnPatience, options.Time);
        _branches = new GroupBranches(store, Turn, TakeAsync, HasEnded) { Backup = _backup, Parts = _parts };
        _own = new OwnCheckpoints(options, _gate, _taker, Turn)
        {
            Wanted = _wanted,
            Actions = _branches.Periodic,
            Backup = _backup,
            Doors = _doors,
        };
        _server = GroupServer.Start(options, store, "artemis", _parts?.Addresses ?? [], _branches);
        _gate.CallSurvivor();
        _periodic = Task.Run(() => _own.RunAsync(_stopping.Token));
        _backup?.StartTelling(() => _gate.Runs, options.Settings.Address is null ? null : _doors?.Callers);
    }

    /// <summary>The Server's name.</summary>
    public string Name => _options.ServerName;

    /// <summary>Ends when the manager knows the Server and all that it found.</summary>
    public Task Registered => _server.Registered;

    /// <summary>Ends when a program is connected.</summary>
    public Task Arrived => _gate.Arrived;

    internal GroupStore Store => _store;

    internal MemberGate Gate => _gate;

    internal Turn Turn { get; }

    internal CheckpointServerOptions Options => _options;

    internal bool HasManager => _server.Manager is not null;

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

    /// <summary>Whether the user has to see a line of the log at once: the program is not as safe as asked.</summary>
    public static bool IsUrgent(string line) =>
        new[]
        {
            NoCheckpoint, Partner.GoesOnAlone, Partner.NoWitness, BackupFeed.NeedsUpgrade, GroupHome.EndsWithPart,
            GroupHome.WaitsForPart,
        }.Any(beginning => line.StartsWith(beginning, StringComparison.Ordinal));

    /// <summary>Before a program is started from its beginning: asks the witness, and opens the doors.</summary>
    /// <param name="tell">Told what is waited for.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="CheckpointFailedException">It may not run here; the message is a sentence.</exception>
    public async Task PrepareRunAsync(Action<string> tell, CancellationToken cancellation = default)
    {
        await (_backup?.SettleAsync(_wanted, tell, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        await (_doors?.RunAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Starts the program again from a checkpoint.</summary>
    /// <param name="request">Which, and how.</param>
    /// <param name="cancellation">Ends the wait for checkpoints in doubt, or for the witness.</param>
    /// <exception cref="CheckpointFailedException">It cannot; the message is a sentence.</exception>
    public async Task<RestartReport> RestartAsync(RestartRequest request, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        await (_backup?.SettleAsync(_wanted, request.Tell, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        if (request.At is not null || !_options.Folder.HasEnded) // else it is refused, and no door is to be left open
        {
            _ = _doors?.OpenAsync(cancellation); // callers are taken meanwhile; if that fails, the restart says so
        }

        return await new ProgramRestart(_options, _store, _gate, request).RunAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>The program has ended: its backup need not go on with it, and its doors are told how.</summary>
    public async Task TellEndedAsync(int exitCode)
    {
        await (_parts?.EndAsync(exitCode) ?? Task.CompletedTask).ConfigureAwait(false);
        bool isKnown = _backup is null || await _backup.TellEndedAsync(exitCode).ConfigureAwait(false);
        await (_doors?.EndAsync(exitCode, isKnown) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Takes one checkpoint as an atomic action of its own.</summary>
    /// <exception cref="CcrManagerLostException">The manager is out of reach.</exception>
    /// <exception cref="CcrRefusedException">It was refused.</exception>
    public async Task<CcrOutcome> CheckpointAsync(CancellationToken cancellation = default)
    {
        CcrClient client = await CcrClient.ConnectAsync(_options.ManagerSocket, null, cancellation)
            .ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            AtomicAction action = await client.OpenAsync(null, cancellation).ConfigureAwait(false);
            await using (action.ConfigureAwait(false))
            {
                await action.TransOpenSubAsync(Name, cancellation).ConfigureAwait(false);
                return await action.TransCloseAsync(CloseAnswer.Done, cancellation).ConfigureAwait(false);
            }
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
        await _closingDoors.ConfigureAwait(false);
        _doors?.Dispose();
        await _server.DisposeAsync().ConfigureAwait(false);
        await _gate.DisposeAsync().ConfigureAwait(false);
        await (_parts?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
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
        _closingDoors = _doors?.CloseAsync() ?? Task.CompletedTask;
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
            _backup?.Takes(true);
            Task<Taken> Take() => _taker.TakeAsync(_gate, cancellation);
            Taken taken = await (_parts?.TakeAsync(branch, Take, cancellation) ?? Take()).ConfigureAwait(false);
            _backup?.Takes(false);
            _own.Note(branch.Action, taken);
            if (branch.Tag is Partner.Part part)
            {
                // Noted first: the backup may promise it before we do, and no number is given twice.
                _store.Note(taken);
                bool isAlone = _branches.Periodic.ContainsKey(branch.Action);
                await _backup!.BringAsync(part, branch.Action, isAlone, taken, cancellation).ConfigureAwait(false);
            }

            return taken;
        }
        finally
        {
            _backup?.Takes(false);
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
}
