using Ccr.Client;
using Ccr.Common.Time;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// The doors' participant in the checkpoint server. It forwards each pause, commit and restart to the door process,
/// requests a checkpoint when output is waiting, and replaces the process if it is killed.
/// </summary>
/// <param name="options">The group.</param>
/// <param name="wanted">Set when something waits for a checkpoint.</param>
internal sealed class DoorSupervisor(CheckpointServerOptions options, AsyncSignal wanted)
    : ICheckpointParticipant, IDisposable
{
    private const int BySignal = 128;

    private readonly SemaphoreSlim _asking = new(1);
    private DoorControlClient? _link;
    private (DoorControlClient Link, long Number)? _restart;
    private volatile bool _isOver;
    private (long Since, bool HasTold)? _rejected;
    private Task _aborting = Task.CompletedTask;

    internal ClientEndpoints Clients { get; } = new();

    /// <inheritdoc/>
    public bool ObservesPause => true;

    /// <inheritdoc/>
    public long WaitingClients { get; private set; }

    /// <inheritdoc/>
    public bool AllowsDirectCommit => true;

    /// <summary>Whether a program that has ended so was not killed, and has not crashed.</summary>
    internal static bool IsNormalExit(int exitCode) => exitCode is >= 0 and <= BySignal or > BySignal + 64;

    /// <summary>Ends the door and removes the address that a former primary has left on this machine.</summary>
    internal static async Task RemoveLeftoversAsync(CheckpointServerOptions options, CancellationToken cancellation)
    {
        await Poll.UntilAsync(
            () => options.Folder.Door is not { } door || Libc.kill(door, Libc.SigKill) != 0,
            TimeSpan.FromMilliseconds(10), options.Time, cancellation).ConfigureAwait(false);
        if (GroupSettings.Read(options.Folder)?.Address is { } address)
        {
            ServiceAddress.Parse(address).GiveUp();
        }
    }

    /// <inheritdoc/>
    public Task StartingAsync(RestartRequest? restart, ILogger notices, CancellationToken cancellation)
    {
        if (restart is null)
        {
            options.Folder.IsSilent = options.Settings.IsService;
            return AskAsync(new DoorMessage(DoorMessageKind.Run, 0), cancellation);
        }

        if (restart.At is not null || !options.Folder.HasEnded) // else it is rejected, and no door may be left open
        {
            _ = OpenAsync(cancellation); // clients are accepted meanwhile; if that fails, the restart reports it
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task PausedAsync(long number, CancellationToken cancellation)
    {
        DoorMessage? done = await AskAsync(new(DoorMessageKind.Mark, number), cancellation).ConfigureAwait(false);
        WaitingClients = done?.Number ?? 0;
    }

    /// <summary>A run is no longer silent before the first checkpoint commits that releases a byte.</summary>
    public async Task StoredAsync(long number, CancellationToken cancellation)
    {
        _rejected = null;
        if (!options.Folder.IsSilent)
        {
            return;
        }

        Task<DoorMessage?> asking = AskAsync(new(DoorMessageKind.HasOutput), cancellation);
        await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // an earlier release rejects it
        if (!asking.IsCompletedSuccessfully || await asking.ConfigureAwait(false) is not { Number: 0 })
        {
            options.Folder.IsSilent = false;
        }
    }

    /// <summary>Clients get an error in the end, instead of waiting for ever.</summary>
    public void AttemptFailed(string why)
    {
        (long since, bool hasTold) = _rejected ??= (options.Time.GetTimestamp(), false);
        if (options.Time.GetElapsedTime(since) < DoorLimits.RejectionTimeout || !_aborting.IsCompleted)
        {
            return;
        }

        _rejected = (since, true);
        _aborting = AbortAsync();
        if (!hasTold)
        {
            options.Events.WaitingClientsReset((int)DoorLimits.RejectionTimeout.TotalSeconds, why);
        }

        // A door of an earlier release rejects the message.
        async Task AbortAsync() => await ((Task)AskAsync(new(DoorMessageKind.Abort), CancellationToken.None))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public async Task RestoringAsync(long number, RestartRequest request, CancellationToken cancellation)
    {
        _rejected = null;
        await AskAsync(new DoorMessage(DoorMessageKind.Restart, request.At is null ? number : 0), cancellation)
            .ConfigureAwait(false);
        _restart = (_link!, number);
    }

    /// <inheritdoc/>
    public Task RestoredAsync(CancellationToken cancellation) =>
        _restart is var (link, number) && link == _link && !link.Ended.IsCompleted
            ? AskAsync(new DoorMessage(DoorMessageKind.Built, number), cancellation)
            : throw new CheckpointFailedException("The group's door process ended during the restart. Try again.");

    /// <summary>A checkpoint is committed, here and on the backup.</summary>
    public void Committed(long number) => _link?.Tell(new DoorMessage(DoorMessageKind.Commit, number));

    /// <summary>
    /// If the program was killed or has crashed, connections wait for its restart. If it has exited by itself, its last
    /// responses are released, once no automatic restart can undo them.
    /// </summary>
    public async Task ProgramEndedAsync(ProgramExit exit)
    {
        if (IsNormalExit(exit.Code) && exit is { MayResumeElsewhere: false, IsFailedStart: false })
        {
            bool holds = await TryAskAsync(DoorMessageKind.Holds).ConfigureAwait(false) is not { Number: 0 };
            options.Folder.NoteEnded(holds && _link is { Ended.IsCompleted: false });
            await TryAskAsync(DoorMessageKind.End).ConfigureAwait(false);
        }
        else if (exit.Planned is not null || IsNormalExit(exit.Code)
            || exit.Code - BySignal is 1 or 2 or 13 or 15) // HUP, INT, PIPE, TERM
        {
            await CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The program does not come back here: connections are reset.</summary>
    internal Task CloseAsync() => TryAskAsync(DoorMessageKind.Close);

    /// <summary>With a service address, the door stays open until the backup's is: no client is refused.</summary>
    internal Task PrepareSwitchoverAsync() =>
        options.Settings.Address is null ? CloseAsync() : TryAskAsync(DoorMessageKind.Switchover);

    /// <summary>The doors stay, and wait for the next server.</summary>
    public void Dispose()
    {
        _isOver = true;
        _link?.Dispose();
    }

    /// <summary>Clients are accepted from now on, and wait for the program.</summary>
    private Task OpenAsync(CancellationToken cancellation) => AskAsync(null, cancellation);

    private async Task<DoorMessage?> TryAskAsync(DoorMessageKind last)
    {
        _isOver = true;
        try
        {
            return _link is { Ended.IsCompleted: false }
                ? await AskAsync(new DoorMessage(last), CancellationToken.None).ConfigureAwait(false)
                : null;
        }
        catch (CheckpointFailedException failed)
        {
            options.Events.DoorNotClosed(failed.Message);
            return null;
        }
    }

    private async Task<DoorMessage?> AskAsync(DoorMessage? message, CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(DoorLimits.AnswerTimeout, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        await _asking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            DoorControlClient link = _link is { Ended.IsCompleted: false } open
                ? open
                : await OpenLinkAsync(limit.Token).ConfigureAwait(false);
            return message is { } asked ? await link.AskAsync(asked, limit.Token).ConfigureAwait(false) : null;
        }
        catch (IOException failed)
        {
            throw new CheckpointFailedException(failed.Message, failed);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CheckpointFailedException(
                $"The group's door, process {options.Folder.Door}, did not respond within "
                + $"{DoorLimits.AnswerTimeout.TotalSeconds:F0} s. It may be stopped.");
        }
        finally
        {
            _asking.Release();
        }
    }

    private async Task<DoorControlClient> OpenLinkAsync(CancellationToken cancellation)
    {
        if (_isOver)
        {
            throw new IOException("The group's doors are closed.");
        }

        _link?.Dispose();
        Clients.Clear();
        DoorControlClient link = await DoorControlClient.ReachAsync(options, Handle, cancellation)
            .ConfigureAwait(false);
        try
        {
            await link.AskAsync(new DoorMessage(DoorMessageKind.Open), cancellation).ConfigureAwait(false);
        }
        catch
        {
            link.Dispose();
            throw;
        }

        _ = ReplaceAsync(link);
        return _link = link;
    }

    /// <summary>If that fails, each try for a checkpoint is another one for the door.</summary>
    private async Task ReplaceAsync(DoorControlClient link)
    {
        await link.Ended.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (!_isOver)
        {
            options.Events.DoorLost();
            await OpenAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            wanted.Set();
        }
    }

    private void Handle(DoorMessage message)
    {
        switch (message.Kind)
        {
            case DoorMessageKind.Waits:
                wanted.Set();
                break;
            case DoorMessageKind.Opened or DoorMessageKind.Closed
                when options.Settings is { Address: not null, Backup: not null }:
                Clients.Note(message.Text, isOpen: message.Kind == DoorMessageKind.Opened);
                break;
            case DoorMessageKind.Say:
                options.Events.DoorFailure(message.Text);
                break;
        }
    }
}
