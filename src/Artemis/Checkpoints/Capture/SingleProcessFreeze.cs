using System.Diagnostics;

namespace Ccr.Artemis;

/// <summary>
/// One attempt of <see cref="CheckpointTaker"/> at a snapshot of a single process, when no participant joins the pause.
/// </summary>
internal sealed class SingleProcessFreeze(
    JacketConnection member, FrozenGroup frozen, Slab slab, CheckpointServerOptions options)
{
    private bool ReadsFolders { get; } =
        options.Settings.Files.Count > 0 || frozen.Manifest.NeedsPause || frozen.Outside.IsActive;

    /// <summary>Whether participants need the moment at which the program is paused, and nothing is saved.</summary>
    internal bool IsObserved { get; init; }

    /// <summary>Whether they got it. A jacket of an earlier release does not wait there.</summary>
    internal bool HasWaited { get; private set; }

    /// <summary>Runs from the signal until the program resumes.</summary>
    internal async Task RunAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        PrepareHead asked = new()
        {
            Number = (ulong)frozen.Number,
            Flags = (frozen.Before is null ? PrepareFlags.Full : PrepareFlags.None)
                | (ReadsFolders || !IsObserved ? PrepareFlags.Group : PrepareFlags.None), // it waits to be resumed
            StopTimeoutMs = (uint)timeout.TotalMilliseconds,
        };
        asked.Flags |= IsObserved ? PrepareFlags.Door : PrepareFlags.None;
        asked.Flags |= frozen.Before is not null && MappingListing.TryPut(member, slab)
            ? PrepareFlags.Listed
            : PrepareFlags.None;
        member.Drain();
        await member.SendAsync(Frame.Of(FrameType.Prepare, asked, slab.Path)).ConfigureAwait(false);
        member.Signal();
        await FreezeAsync(asked, cancellation).ConfigureAwait(false);
        frozen.Slabs[MemberHead.FirstSlot] = ((long)frozen.Progress.SlabLength, frozen.Before is null);
    }

    private async Task FreezeAsync(PrepareHead asked, CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(options.AnswerTimeout, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        bool mayWait = true; // who gives up before the answer lets the program go on when it answers at last
        long stoodAt = 0;
        try
        {
            while (true)
            {
                Frame frame = await NextAsync(stoodAt != 0, limit.Token, cancellation).ConfigureAwait(false);
                switch (frame.Type)
                {
                    case FrameType.Standing when IsObserved:
                        stoodAt = Stopwatch.GetTimestamp();
                        await ObserveAsync(asked, cancellation).ConfigureAwait(false);
                        break;
                    case FrameType.Stopped:
                        frozen.AtMs = options.Time.GetUtcNow().ToUnixTimeMilliseconds();
                        stoodAt = Stopwatch.GetTimestamp() - ToTicks(frame.Progress.ElapsedNs);
                        if (!HasWaited)
                        {
                            CheckSandbox();
                        }

                        mayWait = ReadFiles(frame.Progress) || asked.Flags.HasFlag(PrepareFlags.Group);
                        break;
                    case FrameType.Tentative:
                        frozen.Progress = frame.Progress;
                        return;
                    case FrameType.Failed:
                        mayWait = false;
                        frozen.WastedPause = TimeSpan.FromMicroseconds(frame.Progress.ElapsedNs / 1000.0);
                        throw Why(frame);
                    default:
                        throw new InvalidDataException($"The program answered PREPARE with {frame.Type}.");
                }
            }
        }
        finally
        {
            if (mayWait && !member.IsLost)
            {
                await member.ResumeAsync(frozen.Number).ConfigureAwait(false);
                frozen.PauseNs = (long)Stopwatch.GetElapsedTime(stoodAt).TotalNanoseconds;
            }
        }
    }

    private async Task ObserveAsync(PrepareHead asked, CancellationToken cancellation)
    {
        foreach (ICheckpointParticipant participant in options.Participants)
        {
            await participant.PausedAsync(frozen.Number, cancellation).ConfigureAwait(false);
        }

        HasWaited = true;
        await member.SendAsync(Frame.Of(FrameType.Look, asked, slab.Path)).ConfigureAwait(false);
        CheckSandbox();
        frozen.ScanDirectories(options);
    }

    /// <summary>The threads are paused, and the jacket works meanwhile.</summary>
    private void CheckSandbox()
    {
        if (SandboxCheck.Objection(member.Pid) is { } objection)
        {
            throw new IOException(objection);
        }
    }

    private async Task<Frame> NextAsync(bool hasStopped, CancellationToken limit, CancellationToken cancellation)
    {
        Task<Frame> next = member.NextAsync(frozen.Number, limit);
        try
        {
            while (!hasStopped && !next.IsCompleted && !limit.IsCancellationRequested)
            {
                await ((Task)next).WaitAsync(options.SignalInterval, options.Time, limit)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!next.IsCompleted)
                {
                    member.SignalAgain();
                }
            }

            return await next.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"The program {member.Pid} did not respond within {options.AnswerTimeout.TotalSeconds:F0} s. It may "
                + $"have blocked signal {JacketProtocol.JacketSignal}, or be stopped.");
        }
    }

    /// <summary>Captures the files that the program writes. True if the program waits to be resumed.</summary>
    private bool ReadFiles(ProgressBody progress)
    {
        frozen.Head = slab.HeadOf(progress);
        SlabView view = new(frozen.Head);
        frozen.Before = view.Head.Flags.HasFlag(PrepareFlags.Full) ? null : frozen.Before;
        if (view.Captures.Length == 0 && !ReadsFolders)
        {
            return false;
        }

        frozen.CaptureFiles(member.Pid, options);
        return true;
    }

    private static Exception Why(Frame frame) =>
        (Failure)frame.Progress.Code is Failure.InVdso or Failure.StopTimeout or Failure.NotAlone
            ? new RetryCheckpointException((Failure)frame.Progress.Code, frame.ProgressText)
            : new CheckpointFailedException(frame.ProgressText);

    private static long ToTicks(ulong ns) => (long)(ns * (Stopwatch.Frequency / 1e9));
}
