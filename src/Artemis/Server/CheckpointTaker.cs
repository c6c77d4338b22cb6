namespace Ccr.Artemis;

/// <summary>A checkpoint that cannot be taken now; the message says why.</summary>
public sealed class CheckpointFailedException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// Takes one checkpoint at a time: asks the jacket, copies files while the program stands, lets it go on, and stores
/// what the slab holds.
/// </summary>
internal sealed class CheckpointTaker(GroupStore store, CheckpointServerOptions options) : IDisposable
{
    private const int TriesMax = 40;
    private const int ProgramsMost = 5;
    private const int VainMax = 6; // tries in which the program stands and a thread does not stop
    private static readonly TimeSpan FirstPatience = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LastPatience = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Breath = TimeSpan.FromMilliseconds(1);
    private readonly Slabs _slabs = new();
    private readonly RestlessFiles _restless = new();
    private HashSet<int> _lastCut = []; // nothing was against these: that can wait until they stand
    private bool _hasSeveral; // a jacket has said so, and no cut has found the first process alone since

    /// <summary>How long the program has stood for nothing at the last checkpoint that failed.</summary>
    internal TimeSpan StoodInVain { get; private set; }

    /// <summary>Takes a checkpoint and stores it; nothing is promised yet.</summary>
    /// <exception cref="CheckpointFailedException">It could not be taken.</exception>
    internal async Task<Taken> TakeAsync(MemberGate gate, CancellationToken cancellation)
    {
        StoodInVain = TimeSpan.Zero;
        TimeSpan patience = FirstPatience;
        for (int tries = 1, vain = 0, programs = 1; ; tries++)
        {
            MemberConnection? first = await gate.MemberAsync(cancellation).ConfigureAwait(false);
            _hasSeveral = _hasSeveral || (first is not null && Gathering.IsStoppedAmongOthers(first.Pid));
            try
            {
                MemberConnection? alone = _hasSeveral || options.Parties.Count > 0 ? null : first;
                return await WithPartiesAsync(TakeOnceAsync(gate, alone, patience, cancellation), cancellation)
                    .ConfigureAwait(false);
            }
            catch (AskAgainException again) when (again.Why == Failure.NotAlone)
            {
                _hasSeveral = true;
            }
            catch (AskAgainException again)
            {
                bool isVain = again.Why == Failure.StopTimeout;
                if (tries >= TriesMax || (isVain && ++vain >= VainMax))
                {
                    throw new CheckpointFailedException(
                        $"The program did not stand still in {tries} tries: {again.Message}", again);
                }

                patience = isVain && patience < LastPatience ? patience * 2 : patience;
                await Task.Delay(Breath * (tries > 2 ? tries : 0), options.Time, cancellation).ConfigureAwait(false);
                options.Log($"The checkpoint is asked for again: {again.Message}");
            }
            catch (CheckpointFailedException e)
                when (first is { IsLost: true } && options.Folder.Member is not null && programs++ < ProgramsMost)
            {
                options.Log($"The checkpoint is asked for again: {e.Message}"); // it has executed another, or left some
            }
        }
    }

    public void Dispose() => _slabs.Dispose();

    /// <summary>Nobody is stopped before it is known that all can be, and that nobody is harmed by it.</summary>
    private async Task AwaitReachableAsync(Func<string?> whyNot, CancellationToken cancellation)
    {
        DateTimeOffset until = options.Time.GetUtcNow() + LookPatience;
        while (whyNot() is { } why)
        {
            if (options.Time.GetUtcNow() >= until)
            {
                throw new CheckpointFailedException(why);
            }

            await Task.Delay(Look, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>An attempt counts only if all get through it. One that is stored stays a link of the chain.</summary>
    private async Task<Taken> WithPartiesAsync(Task<Taken> attempt, CancellationToken cancellation)
    {
        Taken? taken = null;
        try
        {
            taken = await attempt.ConfigureAwait(false);
            await Task.WhenAll(options.Parties.Select(party => party.StoredAsync(taken.Number, cancellation)))
                .ConfigureAwait(false);
            return taken;
        }
        catch (Exception failed)
        {
            options.Parties.ToList().ForEach(party => party.GiveUp(failed.Message));
            if (taken is not null)
            {
                store.Note(taken);
            }

            throw;
        }
    }

    private async Task<Taken> TakeOnceAsync(
        MemberGate gate, MemberConnection? alone, TimeSpan patience, CancellationToken cancellation)
    {
        using Standing standing = new() { Reader = new FileReader(options.Folder.Root, _restless) };
        try
        {
            await (alone is null
                ? CutAsync(gate, standing, patience, cancellation)
                : StandAsync(alone, standing, patience, cancellation)).ConfigureAwait(false);
            return await Task.Run(() => Store(standing), cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            store.Forget(); // what was copied is lost: the next one must be full
            throw new CheckpointFailedException(WhyNot(e), e);
        }
        catch (OperationCanceledException)
        {
            store.Forget();
            throw;
        }
        finally
        {
            StoodInVain += standing.InVain;
        }
    }

    private async Task StandAsync(
        MemberConnection alone, Standing standing, TimeSpan patience, CancellationToken cancellation)
    {
        if (Sandbox.Objection(alone.Pid) is { } objection)
        {
            throw new CheckpointFailedException(objection);
        }

        await AwaitReachableAsync(() => Sandbox.Unreachable(alone.Pid), cancellation).ConfigureAwait(false);
        (standing.Number, standing.Before) = (store.NextNumber(), store.Live);
        await new LoneStand(alone, standing, _slabs[MemberHead.FirstSlot], options).RunAsync(patience, cancellation)
            .ConfigureAwait(false);
    }

    private async Task CutAsync(MemberGate gate, Standing standing, TimeSpan patience, CancellationToken cancellation)
    {
        int init = options.Folder.Init ?? throw new CheckpointFailedException("The program has ended.");
        (HashSet<int> known, _lastCut) = (_lastCut, []);
        foreach (int pid in ProcessTree.Below(init).Where(pid => !known.Contains(pid) || !Sandbox.IsReady(pid)))
        {
            await AwaitReachableAsync(() => Gathering.WhyNot(pid, init), cancellation).ConfigureAwait(false);
        }

        await Task.WhenAll(options.Parties.Select(party => party.WillingAsync(cancellation))).ConfigureAwait(false);
        standing.Number = store.NextNumber();
        Gathering gathering = new(gate.All, init, standing.Number, patience, options.Time);
        Cut cut = new(gathering, standing, _slabs, store, options);
        try
        {
            await cut.RunAsync(cancellation).ConfigureAwait(false);
        }
        catch (CheckpointFailedException) when (Sandbox.Objection(ProcessTree.Below(init), init) is { } objection)
        {
            throw new CheckpointFailedException(objection); // a jacket has said what follows from that
        }

        _lastCut = [.. cut.Members.Select(member => member.Pid)];
        _hasSeveral = standing.Members.Any(member => member.Slot > MemberHead.InitSlot);
    }

    private Taken Store(Standing standing)
    {
        List<CapturedFile> files = standing.FilesOf(out IReadOnlyList<CapturedFile> changed);
        if (LibraryCapture.Read(options.Folder, new SlabView(standing.Head), standing.Before, standing.Reader)
            is { } library)
        {
            files.Add(library);
        }

        foreach ((int slot, (long length, _)) in standing.Slabs)
        {
            _slabs[slot].Map(length);
        }

        Taken taken = StoreIfItFits(CheckpointOf(standing, files));
        foreach ((int slot, (long length, bool isFull)) in standing.Slabs)
        {
            _slabs[slot].Used(length, isFull);
        }

        _slabs.KeepOnly(standing.Slabs.Keys);
        if (changed.Count > 0)
        {
            store.Note(taken);
            throw new AskAgainException(
                Failure.Passing,
                $"'{changed[0].Version.Path}' was written to while it was read: it is read while the program stands.");
        }

        StoodInVain = standing.Members.Count > 0 ? TimeSpan.Zero : StoodInVain; // several often need a second try
        return taken;
    }

    private TakenCheckpoint CheckpointOf(Standing standing, List<CapturedFile> files) => new()
    {
        Number = standing.Number,
        Head = standing.Head,
        Before = standing.Before,
        Pages = standing.Members.Count == 0 ? _slabs[MemberHead.FirstSlot] : null,
        Members = [.. standing.Members.OrderBy(member => member.Slot).Select(member => (member, _slabs[member.Slot]))],
        Files = files,
        Figures = new CheckpointFigures(
            standing.AtMs,
            Math.Max(standing.PauseNs, (long)standing.Progress.ElapsedNs),
            (long)standing.Progress.DirtyPages, 0, (int)standing.Progress.Threads, false),
    };

    /// <summary>While there is no room the program stands in vain, and longer than else: less often then.</summary>
    private Taken StoreIfItFits(TakenCheckpoint checkpoint)
    {
        try
        {
            return store.Store(checkpoint);
        }
        catch (IOException e) when (StoreFullException.Means(e))
        {
            StoodInVain += TimeSpan.FromMicroseconds(checkpoint.Figures.PauseNs / 1000.0);
            throw;
        }
    }

    private string WhyNot(Exception e) => e switch
    {
        StoreFullException when options.Settings.SpaceLimitOctets > 0 =>
            $"The checkpoint does not fit: {e.Message}. Raise --space-limit.",
        StoreFullException =>
            $"The checkpoint does not fit: {e.Message}. Make room on the disk with '{options.Folder.Root}'; a group "
            + "leaves 256 MiB of it to others.",
        IOException full when StoreFullException.Means(full) =>
            $"The checkpoint does not fit: the disk with '{options.Folder.Root}' is full. Make room there; the "
            + "checkpoints that were committed are as they were.",
        _ => e.Message,
    };
}
