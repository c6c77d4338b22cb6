using System.Diagnostics;

namespace Ccr.Artemis;

/// <summary>One try to let a process that is alone stand for a checkpoint.</summary>
internal sealed class LoneStand(MemberConnection member, Standing standing, Slab slab, CheckpointServerOptions options)
{
    private bool ReadsFolders => options.Settings.Files.Count > 0;

    /// <summary>From the signal until the program goes on.</summary>
    internal async Task RunAsync(TimeSpan patience, CancellationToken cancellation)
    {
        PrepareHead asked = new()
        {
            Number = (ulong)standing.Number,
            Flags = (standing.Before is null ? PrepareFlags.Full : PrepareFlags.None)
                | (ReadsFolders ? PrepareFlags.Group : PrepareFlags.None), // it stands until they are read
            StopTimeoutMs = (uint)patience.TotalMilliseconds,
        };
        member.Drain();
        await member.SendAsync(Frame.Of(FrameType.Prepare, asked, slab.Path)).ConfigureAwait(false);
        member.Signal();
        await StandAsync(cancellation).ConfigureAwait(false);
        standing.Slabs[MemberHead.FirstSlot] = ((long)standing.Progress.SlabLength, standing.Before is null);
    }

    private async Task StandAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource patience = new(options.AnswerPatience, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        bool mayWait = true; // who gives up before the answer lets the program go on when it answers at last
        long stoodAt = 0;
        try
        {
            while (true)
            {
                Frame frame = await NextAsync(stoodAt != 0, limit.Token, cancellation).ConfigureAwait(false);
                switch (frame.Type)
                {
                    case FrameType.Stopped:
                        standing.AtMs = options.Time.GetUtcNow().ToUnixTimeMilliseconds();
                        stoodAt = Stopwatch.GetTimestamp() - ToTicks(frame.Progress.ElapsedNs);
                        mayWait = ReadFiles(frame.Progress);
                        break;
                    case FrameType.Tentative:
                        standing.Progress = frame.Progress;
                        return;
                    case FrameType.Failed:
                        mayWait = false;
                        standing.InVain = TimeSpan.FromMicroseconds(frame.Progress.ElapsedNs / 1000.0);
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
                await member.ResumeAsync(standing.Number).ConfigureAwait(false);
                standing.PauseNs = (long)Stopwatch.GetElapsedTime(stoodAt).TotalNanoseconds;
            }
        }
    }

    private async Task<Frame> NextAsync(bool hasStopped, CancellationToken limit, CancellationToken cancellation)
    {
        Task<Frame> next = member.NextAsync(standing.Number, limit);
        try
        {
            while (!hasStopped && !next.IsCompleted && !limit.IsCancellationRequested)
            {
                Task pause = Task.Delay(options.SignalAgain, options.Time, limit);
                if (await Task.WhenAny(next, pause).ConfigureAwait(false) == pause)
                {
                    member.SignalAgain();
                }
            }

            return await next.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"The program {member.Pid} did not answer within {options.AnswerPatience.TotalSeconds:F0} s: it may "
                + $"have blocked signal {WireWords.JacketSignal}, or be stopped.");
        }
    }

    /// <summary>Looks at what the program writes; true when it waits to be let go on.</summary>
    private bool ReadFiles(ProgressBody progress)
    {
        standing.Head = slab.HeadOf(progress);
        SlabView view = new(standing.Head);
        standing.Before = view.Head.Flags.HasFlag(PrepareFlags.Full) ? null : standing.Before;
        if (view.Captures.Length == 0 && !ReadsFolders)
        {
            return false;
        }

        standing.LookAtFiles(member.Pid, options);
        return true;
    }

    private static Exception Why(Frame frame) =>
        (Failure)frame.Progress.Code is Failure.InVdso or Failure.StopTimeout or Failure.NotAlone
            ? new AskAgainException((Failure)frame.Progress.Code, frame.ProgressText)
            : new CheckpointFailedException(frame.ProgressText);

    private static long ToTicks(ulong ns) => (long)(ns * (Stopwatch.Frequency / 1e9));
}
