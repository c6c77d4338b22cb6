using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>A checkpoint could not be taken or restored. The message gives the cause.</summary>
internal sealed class CheckpointFailedException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// Takes one checkpoint for <see cref="CheckpointPipeline"/>: pauses the program, captures its files, resumes it, and
/// stores what the slabs hold. It retries transient failures.
/// </summary>
internal sealed class CheckpointTaker(GroupStore store, CheckpointServerOptions options) : IDisposable
{
    private const int TriesMax = 40;
    private const int ProgramsMax = 5;
    private const int CutsAfterFailure = 32;
    private const int StopTimeoutsMax = 6; // tries in which the program is paused and a thread does not stop
    private static readonly TimeSpan FirstStopTimeout = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LastStopTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReachableTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(1);
    private readonly Slabs _slabs = new(options.Folder);
    private readonly BusyFiles _busyFiles = new();
    private readonly WriteTracker _writes = new(options.Folder);
    private readonly ManifestCapture _manifest = new(store);
    private readonly OutsideCapture _outside = new(options.Folder, options.Settings);
    private readonly ExtendedAttributes _attributes = new();
    private HashSet<int> _lastFrozen = []; // nothing was against these: that can wait until they are paused
    private bool _hasSeveral; // a jacket has said so, and no checkpoint has found the first process alone since
    private long _cutsLeft; // behind a door, before the path for a single process is tried again

    private bool IsObserved => options.Participants.Any(one => one.ObservesPause);

    /// <summary>
    /// An earlier release lets a restored single process run before its outbound door is ready. Such a node gets no
    /// direct commit.
    /// </summary>
    private bool NeedsCut =>
        options.Participants.Any(one => one.JoinsPause) || (options.HasOutboundDoor && !store.BuffersSegments);

    /// <summary>How long the program was paused for nothing at the last checkpoint that failed.</summary>
    internal TimeSpan WastedPause { get; private set; }

    /// <summary>The header of the last checkpoint that was stored, or null.</summary>
    internal byte[]? LastHead { get; private set; }

    /// <summary>Takes a checkpoint and stores it; nothing is prepared yet.</summary>
    /// <exception cref="CheckpointFailedException">It could not be taken.</exception>
    internal async Task<StoredCheckpoint> TakeAsync(JacketListener jackets, CancellationToken cancellation)
    {
        WastedPause = TimeSpan.Zero;
        TimeSpan timeout = FirstStopTimeout;
        for (int tries = 1, timeouts = 0, programs = 1; ; tries++)
        {
            JacketConnection? first = await jackets.MemberAsync(cancellation).ConfigureAwait(false);
            _hasSeveral = _hasSeveral || (first is not null && ProcessFreezer.IsStoppedAmongOthers(first.Pid));
            JacketConnection? alone = _cutsLeft-- > 0 || _hasSeveral || NeedsCut ? null : first;
            try
            {
                return await WithParticipantsAsync(TakeOnceAsync(jackets, alone, timeout, cancellation), cancellation)
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (alone is { IsLost: false } && IsObserved
                && e is CheckpointFailedException or RetryCheckpointException { Why: Failure.NotAlone })
            {
                _cutsLeft = Math.Max(_cutsLeft, CutsAfterFailure); // a cut can save more kinds of state
            }
            catch (RetryCheckpointException again) when (again.Why == Failure.NotAlone)
            {
                _hasSeveral = true;
            }
            catch (RetryCheckpointException again)
            {
                bool isTimeout = again.Why == Failure.StopTimeout;
                if (tries >= TriesMax || (isTimeout && ++timeouts >= StopTimeoutsMax))
                {
                    throw new CheckpointFailedException(
                        $"The program could not be paused in {tries} attempts: {again.Message}", again);
                }

                timeout = isTimeout && timeout < LastStopTimeout ? timeout * 2 : timeout;
                await Task.Delay(RetryDelay * (tries > 2 ? tries : 0), options.Time, cancellation)
                    .ConfigureAwait(false);
                options.Events.RetryingCheckpoint(again.Message);
            }
            catch (CheckpointFailedException e)
                when (first is { IsLost: true } && options.Folder.Member is not null && programs++ < ProgramsMax)
            {
                options.Events.RetryingCheckpoint(e.Message); // it has called exec, or exited and left children
            }
        }
    }

    public void Dispose()
    {
        _slabs.Dispose();
        _writes.Dispose();
    }

    /// <summary>No process is paused until it is known that all can be, and safely.</summary>
    private async Task AwaitReachableAsync(Func<string?> whyNot, CancellationToken cancellation)
    {
        string? why = null;
        await Poll.UntilAsync(
            () => (why = whyNot()) is null, ReachableTimeout, PollInterval, options.Time, cancellation)
            .ConfigureAwait(false);
        if (why is not null)
        {
            throw new CheckpointFailedException(why);
        }
    }

    /// <summary>An attempt counts only if all get through it. One that is stored stays a link of the chain.</summary>
    private async Task<StoredCheckpoint> WithParticipantsAsync(
        Task<StoredCheckpoint> attempt, CancellationToken cancellation)
    {
        StoredCheckpoint? taken = null;
        try
        {
            taken = await attempt.ConfigureAwait(false);
            await Task.WhenAll(options.Participants.Select(one => one.StoredAsync(taken.Number, cancellation)))
                .ConfigureAwait(false);
            return taken;
        }
        catch (Exception failed)
        {
            options.Participants.ToList().ForEach(one => one.AttemptFailed(failed.Message));
            if (taken is not null)
            {
                store.Append(taken);
            }

            throw;
        }
    }

    private async Task<StoredCheckpoint> TakeOnceAsync(
        JacketListener jackets, JacketConnection? alone, TimeSpan timeout, CancellationToken cancellation)
    {
        using FrozenGroup frozen = new()
        {
            Reader = new FileReader(options.Folder.Root, _busyFiles, _writes),
            Writes = _writes,
            Manifest = _manifest,
            Outside = _outside,
            Attributes = _attributes,
        };
        try
        {
            await (alone is null
                ? FreezeGroupAsync(jackets, frozen, timeout, cancellation)
                : FreezeOneAsync(alone, frozen, timeout, cancellation)).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return StoreIfItFits(frozen);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            store.Forget(); // what was copied is lost: the next one must be full
            throw new CheckpointFailedException(
                alone is not null && ProcessStatus.IsKilled(alone.Pid) ? "The program has ended." : WhyNot(e), e);
        }
        catch (OperationCanceledException)
        {
            store.Forget();
            throw;
        }
        finally
        {
            WastedPause += frozen.WastedPause;
        }
    }

    private async Task FreezeOneAsync(
        JacketConnection alone, FrozenGroup frozen, TimeSpan timeout, CancellationToken cancellation)
    {
        (HashSet<int> known, _lastFrozen) = (_lastFrozen, []);
        if (!known.Contains(alone.Pid) || !SandboxCheck.IsReady(alone.Pid))
        {
            if (SandboxCheck.Objection(alone.Pid) is { } objection)
            {
                throw new CheckpointFailedException(objection);
            }

            await AwaitReachableAsync(() => SandboxCheck.Unreachable(alone.Pid), cancellation).ConfigureAwait(false);
        }

        _slabs.Prepare(options.Folder.Init ?? alone.Pid);
        (frozen.Number, frozen.Before, frozen.Pid) = (store.NextNumber(), store.Live, alone.Pid);
        SingleProcessFreeze freeze = new(alone, frozen, _slabs[MemberHead.FirstSlot], options)
        {
            IsObserved = IsObserved,
        };
        await freeze.RunAsync(timeout, cancellation).ConfigureAwait(false);
        _lastFrozen = [alone.Pid];
        if (freeze is { IsObserved: true, HasWaited: false })
        {
            _cutsLeft = long.MaxValue;
            store.Append(StoreIfItFits(frozen)); // the next one builds on it
            throw new RetryCheckpointException(Failure.NotAlone, "The program's jacket needs a cut behind a door.");
        }
    }

    private async Task FreezeGroupAsync(
        JacketListener jackets, FrozenGroup frozen, TimeSpan timeout, CancellationToken cancellation)
    {
        int init = options.Folder.Init ?? throw new CheckpointFailedException("The program has ended.");
        (HashSet<int> known, _lastFrozen) = (_lastFrozen, []);
        foreach (int pid in ProcessTree.Below(init).Where(pid => !known.Contains(pid) || !SandboxCheck.IsReady(pid)))
        {
            await AwaitReachableAsync(() => ProcessFreezer.WhyNot(pid, init), cancellation).ConfigureAwait(false);
        }

        _slabs.Prepare(init);
        await Task.WhenAll(options.Participants.Select(one => one.PausingAsync(cancellation))).ConfigureAwait(false);
        (frozen.Number, frozen.Pid) = (store.NextNumber(), init);
        ProcessFreezer freezer = new(jackets.All, init, frozen.Number, timeout, options.Time);
        MultiProcessFreeze cut = new(freezer, frozen, _slabs, store, options);
        try
        {
            await cut.RunAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is CheckpointFailedException or IOException
            && cut.Members.Any(member => ProcessStatus.IsKilled(member.Pid)))
        {
            store.Forget();
            throw new RetryCheckpointException(Failure.Passing, "A process has ended during the checkpoint.");
        }
        catch (CheckpointFailedException) when (SandboxCheck.Objection(ProcessTree.Below(init), init) is { } objection)
        {
            throw new CheckpointFailedException(objection); // a jacket has said what follows from that
        }

        _lastFrozen = [.. cut.Members.Select(member => member.Pid)];
        _hasSeveral = frozen.Members.Any(member => member.Slot > MemberHead.InitSlot);
    }

    private StoredCheckpoint Store(FrozenGroup frozen)
    {
        List<CapturedFile> files = frozen.FilesOf(out IReadOnlyList<CapturedFile> changed);
        files.AddRange(IdentityTable.Capture(options.Folder, frozen.Before, frozen.Reader));
        if (LibraryCapture.Read(options.Folder, new SlabView(frozen.Head), frozen.Before, frozen.Reader)
            is { } library)
        {
            files.Add(library);
        }

        foreach ((int slot, (long length, _)) in frozen.Slabs)
        {
            _slabs[slot].Map(length);
        }

        StoredCheckpoint taken = store.Store(CheckpointOf(frozen, files));
        LastHead = frozen.Head;
        foreach ((int slot, (long length, bool isFull)) in frozen.Slabs)
        {
            _slabs[slot].Used(length, isFull);
        }

        _slabs.KeepOnly(frozen.Slabs.Keys);
        if ((changed.Count > 0 ? changed[0].Version.Path : _manifest.Missed) is { } path)
        {
            store.Append(taken);
            throw new RetryCheckpointException(
                Failure.Passing,
                $"'{path}' changed while it was being read. It will be read while the program is paused.");
        }

        WastedPause = frozen.Members.Count > 0 ? TimeSpan.Zero : WastedPause; // several often need a second try
        return taken;
    }

    private CapturedCheckpoint CheckpointOf(FrozenGroup frozen, List<CapturedFile> files) => new()
    {
        Number = frozen.Number,
        Head = frozen.Head,
        Before = frozen.Before,
        Pages = frozen.Members.Count == 0 ? _slabs[MemberHead.FirstSlot] : null,
        Members = [.. frozen.Members.OrderBy(member => member.Slot).Select(member => (member, _slabs[member.Slot]))],
        Files = files,
        Figures = new CheckpointFigures(
            frozen.AtMs,
            Math.Max(frozen.PauseNs, (long)frozen.Progress.ElapsedNs),
            (long)frozen.Progress.DirtyPages, 0, (int)frozen.Progress.Threads, false),
    };

    /// <summary>
    /// While the disk is full, each pause is wasted and longer than usual, so checkpoints are tried less often.
    /// </summary>
    private StoredCheckpoint StoreIfItFits(FrozenGroup frozen)
    {
        try
        {
            return Store(frozen);
        }
        catch (IOException e) when (StoreFullException.Means(e))
        {
            WastedPause += TimeSpan.FromMicroseconds(Math.Max(frozen.PauseNs, (long)frozen.Progress.ElapsedNs) / 1e3);
            throw;
        }
    }

    private string WhyNot(Exception e) => e switch
    {
        StoreFullException when options.Settings.SpaceLimitOctets > 0 =>
            $"The checkpoint does not fit: {e.Message}. Raise --space-limit.",
        StoreFullException =>
            $"The checkpoint does not fit: {e.Message}. Free some space on the disk that holds "
            + $"'{options.Folder.Root}'. A group always leaves 256 MiB free.",
        IOException full when StoreFullException.Means(full) =>
            $"The checkpoint does not fit: the disk that holds '{options.Folder.Root}' is full. Free some space there. "
            + "The committed checkpoints are intact.",
        _ => e.Message,
    };
}
