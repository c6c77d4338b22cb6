using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// Brings all processes of a group to stand. Meanwhile they fork, execute and end; but one that stands does none of
/// that, so the search for more comes to an end.
/// </summary>
/// <param name="connections">Those that are connected; the others connect when the signal comes.</param>
/// <param name="init">Process 1 of their namespace.</param>
/// <param name="number">The checkpoint.</param>
/// <param name="patience">For the threads of one process.</param>
/// <param name="time">The clock.</param>
internal sealed class Gathering(Connections connections, int init, long number, TimeSpan patience, TimeProvider time)
{
    private const int ProcessPatiences = 3; // it may have to be loaded, and to connect, first
    private const int LooksPerSignal = 16;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(1);

    private readonly ConcurrentDictionary<MemberConnection, bool> _asked = new();
    private readonly ConcurrentDictionary<int, (MemberConnection Member, Frame Said)> _standing = new();
    private readonly Dictionary<int, uint> _stopped = []; // with the ids that they have in their namespace
    private List<int> _found = []; // before anybody stood

    /// <summary>Why a process would not stand if asked now, in a sentence; null: it would, or is gone.</summary>
    internal static string? WhyNot(int pid, int init)
    {
        string? why = ProcessStatus.OfLiving(pid) switch
        {
            null => null,
            _ when Sandbox.Objection(pid, init) is { } objection => objection,
            { } status when !status.Catches(WireWords.JacketSignal) =>
                "It wears no jacket, as a program that is static, setuid, or executed past the C library: a "
                + "checkpoint is possible when it has ended.",
            { } status when IsStoppedBySignal(status) => null,
            { Threads: > 1 } or { IsStopped: true } => Sandbox.Unreachable(pid),
            _ => null,
        };
        return why is null ? null : ProcessTree.About(pid, why);
    }

    /// <summary>One that is stopped cannot say itself that it takes a cut.</summary>
    internal static bool IsStoppedAmongOthers(int pid) =>
        ProcessStatus.OfLiving(pid) is { } status && IsStoppedBySignal(status)
        && ProcessTree.Below(status.Parent).Count > 1;

    /// <summary>What a FAILED means for the cut.</summary>
    /// <param name="failed">The frame.</param>
    /// <param name="pid">The process that it is about, if any.</param>
    internal static Exception Refusal(Frame failed, int? pid)
    {
        string text = pid is null ? failed.ProgressText : ProcessTree.About(pid.Value, failed.ProgressText);
        return (Failure)failed.Progress.Code is Failure.StopTimeout or Failure.Passing
            ? new AskAgainException((Failure)failed.Progress.Code, text)
            : new CheckpointFailedException(text);
    }

    /// <summary>Process 1, before anybody stands.</summary>
    internal async Task<MemberConnection> InitAsync(CancellationToken cancellation)
    {
        MemberConnection member = await ConnectedAsync(init, cancellation).ConfigureAwait(false)
            ?? throw new CheckpointFailedException("The program has ended.");
        member.Slot = MemberHead.InitSlot;
        _found = ProcessTree.Below(init);
        foreach (int pid in _found)
        {
            if (ProcessStatus.OfLiving(pid) is { } status && IsStoppedBySignal(status))
            {
                _stopped[pid] = uint.Parse(status["NSpid"].Split('\t')[^1], CultureInfo.InvariantCulture);
            }
        }

        return member;
    }

    /// <summary>All others with their STANDING, parents before their children.</summary>
    internal async Task<List<(MemberConnection Member, Frame Said)>> StandAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource giveUp = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        HashSet<int> seen = [.. _stopped.Keys];
        await Task.WhenAll(_found.Where(seen.Add).Select(pid => StandInTimeAsync(pid, giveUp))).ConfigureAwait(false);
        while (true)
        {
            List<int> all = ProcessTree.Below(init);
            int[] fresh = [.. all.Where(seen.Add)];
            if (fresh.Length == 0 && _stopped.Count > 0)
            {
                fresh = await WakeAsync(cancellation).ConfigureAwait(false);
            }

            if (fresh.Length == 0)
            {
                return [.. all.Where(_standing.ContainsKey).Select(pid => _standing[pid])];
            }

            await Task.WhenAll(fresh.Select(pid => StandInTimeAsync(pid, giveUp))).ConfigureAwait(false);
        }
    }

    /// <summary>Lets all go on, those too that have not stood yet.</summary>
    internal Task ResumeAsync() => Task.WhenAll(_asked.Keys.Select(member => member.ResumeAsync(number)));

    private static bool IsStoppedBySignal(ProcessStatus status) => status["State"].StartsWith('T');

    /// <summary>
    /// Those that are stopped come last, when no parent can see it: process 1 lets them go into the jacket's handler.
    /// </summary>
    private async Task<int[]> WakeAsync(CancellationToken cancellation)
    {
        int[] pids = [.. _stopped.Keys];
        byte[] ids = MemoryMarshal.AsBytes<uint>([.. _stopped.Values]).ToArray();
        _stopped.Clear();
        MemberConnection waker = connections[init] ?? throw new CheckpointFailedException("The program has ended.");
        PrepareHead asked = new() { Number = (ulong)number, Flags = PrepareFlags.Wake };
        await waker.SendAsync(Frame.Of(FrameType.Prepare, asked, rest: [0, .. ids])).ConfigureAwait(false);
        waker.Signal();
        Frame said = await waker.NextAsync(number, cancellation).ConfigureAwait(false);
        return said.Type == FrameType.Standing // a jacket that an older checkpoint has brought along cannot
            ? pids
            : throw new CheckpointFailedException(
                ProcessTree.About(pids[0], Sandbox.Unreachable(pids[0]) ?? said.ProgressText));
    }

    private async Task StandInTimeAsync(int pid, CancellationTokenSource giveUp)
    {
        using CancellationTokenSource late = new(patience * ProcessPatiences, time);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(giveUp.Token, late.Token);
        try
        {
            while (await ConnectedAsync(pid, limit.Token).ConfigureAwait(false) is { } member
                && !await StandsAsync(member, limit.Token).ConfigureAwait(false))
            {
                await Task.Delay(Look, time, limit.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!giveUp.IsCancellationRequested)
        {
            throw new AskAgainException(Failure.StopTimeout, WhyNot(pid, init) ?? ProcessTree.About(
                pid,
                "It does not answer: it waits in the kernel (vfork, a slow disk), blocks signal "
                + $"{WireWords.JacketSignal}, or may have no descriptors from 1000 on (ulimit -n)."));
        }
        catch (Exception e) when (e is CheckpointFailedException or AskAgainException)
        {
            await giveUp.CancelAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>False: it has ended, executed another program, or stood where it cannot be saved.</summary>
    private async Task<bool> StandsAsync(MemberConnection member, CancellationToken cancellation)
    {
        PrepareHead asked = new()
        {
            Number = (ulong)number,
            Flags = PrepareFlags.Stand,
            StopTimeoutMs = (uint)patience.TotalMilliseconds,
        };
        try
        {
            _asked[member] = true;
            await member.SendAsync(Frame.Of(FrameType.Prepare, asked, rest: [0])).ConfigureAwait(false);
            member.SignalAgain();
            Frame said = await member.NextAsync(number, cancellation).ConfigureAwait(false);
            return said.Type == FrameType.Standing
                ? _standing.TryAdd(member.Pid, (member, said))
                : (Failure)said.Progress.Code == Failure.InVdso ? false : throw Refusal(said, member.Pid);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Null: it has ended.</summary>
    private async Task<MemberConnection?> ConnectedAsync(int pid, CancellationToken cancellation)
    {
        for (int looks = 0; ;)
        {
            Task added = connections.Added;
            if (connections[pid] is { } member)
            {
                return member;
            }

            if (ProcessStatus.OfLiving(pid) is not { } status)
            {
                return null;
            }

            if ((pid == init || MayBeSignalled(pid, status)) && looks++ % LooksPerSignal == 0)
            {
                JacketSignal.Send(pid);
            }

            await Task.WhenAny(added, Task.Delay(Look, time, cancellation)).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// A child of posix_spawn blocks all signals, drops its handlers, and frees them again: ours would end it then. Its
    /// parent waits in the kernel until that is over, and cannot stand.
    /// </summary>
    private bool MayBeSignalled(int pid, ProcessStatus status) =>
        status.Blocks(WireWords.JacketSignal)
            ? (status.Parent == init || _standing.ContainsKey(status.Parent))
                && ProcessStatus.OfLiving(pid) is { } since && since.Catches(WireWords.JacketSignal)
            : status.Catches(WireWords.JacketSignal);
}
