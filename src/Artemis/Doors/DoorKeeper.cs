namespace Ccr.Artemis;

/// <summary>
/// The checkpoint server's side of the group's doors: they take part in each cut and each restart, and are started
/// again when their process is killed.
/// </summary>
/// <param name="options">The group.</param>
/// <param name="wanted">Rung when something waits for a checkpoint.</param>
internal sealed class DoorKeeper(CheckpointServerOptions options, Bell wanted) : ICutParty, IDisposable
{
    private const int BySignal = 128;

    private readonly SemaphoreSlim _asking = new(1);
    private DoorLink? _link;
    private (DoorLink Link, long Number)? _restart;
    private volatile bool _isOver;

    internal Callers Callers { get; } = new();

    /// <summary>Whether a program that has ended so was not killed, and has not crashed.</summary>
    internal static bool IsOwnEnd(int exitCode) => exitCode is >= 0 and <= BySignal or > BySignal + 64;

    /// <summary>Callers are taken from now on, and wait for the program.</summary>
    internal Task OpenAsync(CancellationToken cancellation) => AskAsync(null, cancellation);

    /// <summary>A program is about to be started from its beginning.</summary>
    internal Task RunAsync(CancellationToken cancellation) => AskAsync(new DoorWord(DoorVerb.Run, 0), cancellation);

    /// <inheritdoc/>
    public Task StandAsync(long number, CancellationToken cancellation) =>
        AskAsync(new DoorWord(DoorVerb.Mark, number), cancellation);

    /// <inheritdoc/>
    public async Task RestartAsync(long number, bool isChosen, CancellationToken cancellation)
    {
        await AskAsync(new DoorWord(DoorVerb.Restart, isChosen ? 0 : number), cancellation).ConfigureAwait(false);
        _restart = (_link!, number);
    }

    /// <inheritdoc/>
    public Task BuiltAsync(CancellationToken cancellation) =>
        _restart is var (link, number) && link == _link && !link.Ended.IsCompleted
            ? AskAsync(new DoorWord(DoorVerb.Built, number), cancellation)
            : throw new CheckpointFailedException("The group's door was ended during the restart: try again.");

    /// <summary>A checkpoint is committed, here and on the backup.</summary>
    internal void Commit(long number) => _link?.Tell(new DoorWord(DoorVerb.Commit, number));

    /// <summary>
    /// The program has ended. If it was killed, or has crashed, connections wait for its restart. If it has ended by
    /// itself, its last answers leave, once no restart can undo them unasked.
    /// </summary>
    /// <param name="exitCode">Its own, or 128 and a signal.</param>
    /// <param name="isKnownEverywhere">No backup will go on with it.</param>
    internal async Task EndAsync(int exitCode, bool isKnownEverywhere)
    {
        if (IsOwnEnd(exitCode) && isKnownEverywhere)
        {
            bool holds = await TryAskAsync(DoorVerb.Holds).ConfigureAwait(false) is not { Number: 0 };
            options.Folder.NoteEnded(holds && _link is { Ended.IsCompleted: false });
            await TryAskAsync(DoorVerb.End).ConfigureAwait(false);
        }
        else if (IsOwnEnd(exitCode) || exitCode - BySignal is 1 or 2 or 13 or 15) // HUP, INT, PIPE, TERM
        {
            await CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The program does not come back here: connections are reset.</summary>
    internal Task CloseAsync() => TryAskAsync(DoorVerb.Close);

    /// <summary>The doors stay, and wait for the next server.</summary>
    public void Dispose()
    {
        _isOver = true;
        _link?.Dispose();
    }

    private async Task<DoorWord?> TryAskAsync(DoorVerb last)
    {
        _isOver = true;
        try
        {
            return _link is { Ended.IsCompleted: false }
                ? await AskAsync(new DoorWord(last), CancellationToken.None).ConfigureAwait(false)
                : null;
        }
        catch (CheckpointFailedException failed)
        {
            options.Log(failed.Message);
            return null;
        }
    }

    private async Task<DoorWord?> AskAsync(DoorWord? word, CancellationToken cancellation)
    {
        using CancellationTokenSource patience = new(DoorLimits.AnswerPatience, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        await _asking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            DoorLink link = _link is { Ended.IsCompleted: false } open
                ? open
                : await OpenLinkAsync(limit.Token).ConfigureAwait(false);
            return word is { } asked ? await link.AskAsync(asked, limit.Token).ConfigureAwait(false) : null;
        }
        catch (IOException failed)
        {
            throw new CheckpointFailedException(failed.Message, failed);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CheckpointFailedException(
                $"The group's door, process {options.Folder.Door}, did not answer within "
                + $"{DoorLimits.AnswerPatience.TotalSeconds:F0} s: it may be stopped.");
        }
        finally
        {
            _asking.Release();
        }
    }

    private async Task<DoorLink> OpenLinkAsync(CancellationToken cancellation)
    {
        if (_isOver)
        {
            throw new IOException("The group's doors are closed.");
        }

        _link?.Dispose();
        Callers.Clear();
        DoorLink link = await DoorLink.ReachAsync(options, Hear, cancellation).ConfigureAwait(false);
        try
        {
            await link.AskAsync(new DoorWord(DoorVerb.Open), cancellation).ConfigureAwait(false);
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
    private async Task ReplaceAsync(DoorLink link)
    {
        await link.Ended.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (!_isOver)
        {
            options.Log("The group's door is gone, and its connections with it: another one is started.");
            await OpenAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            wanted.Ring();
        }
    }

    private void Hear(DoorWord word)
    {
        switch (word.Verb)
        {
            case DoorVerb.Waits:
                wanted.Ring();
                break;
            case DoorVerb.Opened or DoorVerb.Closed when options.Settings is { Address: not null, Backup: not null }:
                Callers.Note(word.Text, isOpen: word.Verb == DoorVerb.Opened);
                break;
            case DoorVerb.Say:
                options.Log(word.Text);
                break;
        }
    }
}
