using System.Diagnostics;

namespace Ccr.Artemis;

/// <summary>
/// One try for a checkpoint of several processes: all stand, process 1 saves what they have in common, each saves
/// itself while their files are read, and all go on.
/// </summary>
internal sealed class Cut(
    Gathering gathering, Standing standing, Slabs slabs, GroupStore store, CheckpointServerOptions options)
{
    private MemberConnection[] _members = [];

    /// <summary>Those that have stood.</summary>
    internal IReadOnlyList<MemberConnection> Members => _members;

    /// <summary>From the first signal until all go on.</summary>
    internal async Task RunAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource patience = new(options.AnswerPatience, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        try
        {
            MemberConnection init = await gathering.InitAsync(limit.Token).ConfigureAwait(false);
            await StandAsync(init, limit.Token).ConfigureAwait(false);
            RefuseWhatWouldComeApart();
            standing.Head = GroupHead.Write(standing.Members, isFull: standing.Before is null);
            standing.InVain = TimeSpan.Zero;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"The program's processes did not answer within {options.AnswerPatience.TotalSeconds:F0} s: one of "
                + "them may be stopped.");
        }
        catch (Exception) when (standing.Before is not null)
        {
            store.Forget(); // the marks of changed pages are used up: the next one must be full
            throw;
        }
    }

    private async Task StandAsync(MemberConnection init, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        try
        {
            List<(MemberConnection Member, Frame Said)> all =
                await gathering.StandAsync(cancellation).ConfigureAwait(false);
            _members = all.Count > 0
                ? [.. all.Select(one => one.Member)]
                : throw new AskAgainException(Failure.Passing, "The program's last process has ended.");
            standing.AtMs = options.Time.GetUtcNow().ToUnixTimeMilliseconds();
            foreach (ICutParty party in options.Parties)
            {
                await party.StandAsync(standing.Number, cancellation).ConfigureAwait(false);
            }

            byte[] said = [.. all.SelectMany(one => one.Said.Rest.ToArray())];
            MemberHead common = await CommonAsync(init, said, cancellation).ConfigureAwait(false);
            await Task.WhenAll(options.Parties.Select(party => party.SavedAsync(cancellation))).ConfigureAwait(false);
            await LookAsync(init, common, cancellation).ConfigureAwait(false);
        }
        catch (IOException e) when (_members.Append(init).Any(member => member.IsLost))
        {
            throw new AskAgainException(Failure.Passing, e.Message); // one was killed while it stood
        }
        finally
        {
            await init.ResumeAsync(standing.Number).ConfigureAwait(false);
            await gathering.ResumeAsync().ConfigureAwait(false);
            standing.InVain = Stopwatch.GetElapsedTime(began);
            standing.PauseNs = (long)standing.InVain.TotalNanoseconds;
        }
    }

    private async Task<MemberHead> CommonAsync(MemberConnection init, byte[] said, CancellationToken cancellation)
    {
        Slab slab = slabs[MemberHead.InitSlot];
        PrepareHead asked = new() { Number = (ulong)standing.Number };
        await init.SendAsync(Frame.Of(FrameType.Prepare, asked, slab.Path, said)).ConfigureAwait(false);
        init.Signal();
        // They have run since they were looked at, or are new.
        if (Sandbox.Objection(_members.Select(member => member.Pid), init.Pid) is { } objection)
        {
            throw new CheckpointFailedException(objection);
        }

        standing.LookAtFolders(options);
        ProgressBody told = await ExpectAsync(init, FrameType.Tentative, cancellation).ConfigureAwait(false);
        standing.Slabs[MemberHead.InitSlot] = ((long)told.SlabLength, false);
        standing.Progress = told;
        return new MemberHead(init.InnerPid, MemberHead.InitSlot, slab.HeadOf(told));
    }

    private async Task LookAsync(MemberConnection init, MemberHead common, CancellationToken cancellation)
    {
        standing.Before = store.Live;
        await AskToLookAsync().ConfigureAwait(false);
        List<MemberHead> heads = [];
        foreach (MemberConnection member in _members)
        {
            ProgressBody told = await ExpectAsync(member, FrameType.Stopped, cancellation).ConfigureAwait(false);
            heads.Add(new MemberHead(member.InnerPid, member.Slot!.Value, slabs[member.Slot.Value].HeadOf(told)));
        }

        standing.Members = [.. heads, common];
        standing.Head = GroupHead.WriteCaptures(standing.Members);
        standing.LookAtFiles(init.Pid, options);
        ProgressBody sum = standing.Progress;
        foreach ((MemberConnection member, MemberHead head) in _members.Zip(heads))
        {
            ProgressBody told = await ExpectAsync(member, FrameType.Tentative, cancellation).ConfigureAwait(false);
            standing.Slabs[head.Slot] =
                ((long)told.SlabLength, new SlabView(head.Head).Head.Flags.HasFlag(PrepareFlags.Full));
            sum.DirtyPages += told.DirtyPages;
            sum.Threads += told.Threads;
        }

        standing.Progress = sum;
    }

    /// <summary>A newcomer gets the lowest free slot, and gives all its pages: they hide the last owner's.</summary>
    private async Task AskToLookAsync()
    {
        HashSet<int?> taken = [MemberHead.FirstSlot, MemberHead.InitSlot, .. _members.Select(member => member.Slot)];
        Queue<int> free = new(Enumerable.Range(0, _members.Length + 2).Where(slot => !taken.Contains(slot)));
        foreach (MemberConnection member in _members)
        {
            bool goesOn = standing.Before is { } before
                && (member.Slot == MemberHead.FirstSlot || member.LastCut == before.Number);
            int slot = member.Slot ??= free.Dequeue();
            member.LastCut = standing.Number;
            PrepareHead asked = new()
            {
                Number = (ulong)standing.Number,
                Flags = goesOn ? PrepareFlags.None : PrepareFlags.Full,
            };
            await member.SendAsync(Frame.Of(FrameType.Look, asked, slabs[slot].Path)).ConfigureAwait(false);
        }
    }

    private async Task<ProgressBody> ExpectAsync(
        MemberConnection member, FrameType expected, CancellationToken cancellation)
    {
        Frame frame = await member.NextAsync(standing.Number, cancellation).ConfigureAwait(false);
        if (frame.Type == FrameType.Failed)
        {
            MemberConnection? about = member.Slot == MemberHead.InitSlot
                ? Array.Find(_members, one => (ulong)one.InnerPid == frame.Progress.SlabLength)
                : member;
            throw Gathering.Refusal(frame, about?.Pid);
        }

        return frame.Type == expected
            ? frame.Progress
            : throw new InvalidDataException(ProcessTree.About(member.Pid, $"It said {frame.Type}, not {expected}."));
    }

    /// <summary>A file mapped under a name that it has lost would come back as memory, beside the file.</summary>
    private void RefuseWhatWouldComeApart()
    {
        Dictionary<FileKey, bool> isMemory = [];
        foreach ((MemberConnection member, MemberHead head) in _members.Zip(standing.Members))
        {
            SlabView view = new(head.Head);
            foreach (RegionBody region in view.Regions)
            {
                FileKey file = new(region.Device, region.Inode);
                bool here = region.Kind.HasFlag(RegionKind.Anonymous) && region.Capture == 0;
                if (region.Kind.HasFlag(RegionKind.Shared) && !isMemory.TryAdd(file, here) && isMemory[file] != here)
                {
                    throw new CheckpointFailedException(ProcessTree.About(
                        member.Pid,
                        $"'{view.Text(region.Path)}' is mapped under two names, and has lost one of them: keep that "
                        + "name, or keep the file open."));
                }
            }
        }
    }
}
