using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>
/// Pauses all processes of a group for <see cref="MultiProcessFreeze"/>. They may fork, exec and exit meanwhile. A
/// paused process does none of that, so the search for more processes terminates.
/// </summary>
/// <param name="connections">Those that are connected; the others connect when the signal comes.</param>
/// <param name="init">Process 1 of their namespace.</param>
/// <param name="number">The checkpoint.</param>
/// <param name="timeout">For the threads of one process.</param>
/// <param name="time">The clock.</param>
internal sealed class ProcessFreezer(
    JacketConnections connections, int init, long number, TimeSpan timeout, TimeProvider time)
{
    private const int ProcessTimeoutFactor = 3; // it may have to be loaded, and to connect, first
    private const int PollsPerSignal = 16;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);

    private readonly ConcurrentDictionary<JacketConnection, bool> _asked = new();
    private readonly ConcurrentDictionary<int, (JacketConnection Member, Frame Said)> _frozen = new();
    private readonly Dictionary<int, uint> _stopped = []; // with the ids that they have in their namespace
    private List<int> _found = []; // before anybody stood

    /// <summary>The connected ones of the processes that <see cref="InitAsync"/> has found.</summary>
    internal IEnumerable<JacketConnection> Found => _found.Select(pid => connections[pid]).OfType<JacketConnection>();

    /// <summary>Why a process could not be paused now. Null if it could, or no longer exists.</summary>
    internal static string? WhyNot(int pid, int init)
    {
        string? why = ProcessStatus.OfLiving(pid) switch
        {
            null => null,
            _ when SandboxCheck.Objection(pid, init) is { } objection => objection,
            { } status when status["Name"] == "jacket-tracer" =>
                "It serves a process that runs without the jacket or in its own sandbox. No checkpoint is possible "
                + "until that process exits.",
            { HasJacket: false } =>
                "It runs without the jacket: it is setuid, not built for glibc, untracked (CCR_ARTEMIS_ALLOW), or was "
                + "started without the C library's exec. No checkpoint is possible until it exits, so run a server of "
                + "that kind outside the group. A Go or static child also runs so if the system forbids seccomp or "
                + "ptrace. So does any program that is executed in a Landlock sandbox which denies the jacket's files.",
            { } status when IsStoppedBySignal(status) => null,
            { Threads: > 1 } or { IsStopped: true } => SandboxCheck.Unreachable(pid),
            _ => null,
        };
        return why is null ? null : ProcessTree.About(pid, why);
    }

    /// <summary>One that is stopped cannot report that it is not alone.</summary>
    internal static bool IsStoppedAmongOthers(int pid) =>
        ProcessStatus.OfLiving(pid) is { } status && IsStoppedBySignal(status)
        && ProcessTree.Below(status.Parent).Count > 1;

    /// <summary>What a FAILED means for the checkpoint.</summary>
    /// <param name="failed">The frame.</param>
    /// <param name="pid">The process that it is about, if any.</param>
    internal static Exception Refusal(Frame failed, int? pid)
    {
        string text = pid is null ? failed.ProgressText : ProcessTree.About(pid.Value, failed.ProgressText);
        return (Failure)failed.Progress.Code is Failure.StopTimeout or Failure.Passing
            ? new RetryCheckpointException((Failure)failed.Progress.Code, text)
            : new CheckpointFailedException(text);
    }

    /// <summary>Connects to process 1, before any process is paused.</summary>
    internal async Task<JacketConnection> InitAsync(CancellationToken cancellation)
    {
        JacketConnection member = await ConnectedAsync(init, cancellation).ConfigureAwait(false)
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
    internal async Task<List<(JacketConnection Member, Frame Said)>> FreezeAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource giveUp = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        HashSet<int> seen = [.. _stopped.Keys];
        await Task.WhenAll(_found.Where(seen.Add).Select(pid => FreezeInTimeAsync(pid, giveUp))).ConfigureAwait(false);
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
                return [.. all.Where(_frozen.ContainsKey).Select(pid => _frozen[pid])];
            }

            await Task.WhenAll(fresh.Select(pid => FreezeInTimeAsync(pid, giveUp))).ConfigureAwait(false);
        }
    }

    /// <summary>Resumes all processes, including those that were asked to pause and have not yet.</summary>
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
        JacketConnection waker = connections[init] ?? throw new CheckpointFailedException("The program has ended.");
        PrepareHead asked = new() { Number = (ulong)number, Flags = PrepareFlags.Wake };
        await waker.SendAsync(Frame.Of(FrameType.Prepare, asked, rest: [0, .. ids])).ConfigureAwait(false);
        waker.Signal();
        Frame said = await waker.NextAsync(number, cancellation).ConfigureAwait(false);
        return said.Type == FrameType.Standing // a jacket that an older checkpoint has brought along cannot
            ? pids
            : throw new CheckpointFailedException(
                ProcessTree.About(pids[0], SandboxCheck.Unreachable(pids[0]) ?? said.ProgressText));
    }

    private async Task FreezeInTimeAsync(int pid, CancellationTokenSource giveUp)
    {
        using CancellationTokenSource late = new(timeout * ProcessTimeoutFactor, time);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(giveUp.Token, late.Token);
        try
        {
            await Poll.UntilAsync(
                async () => await ConnectedAsync(pid, limit.Token).ConfigureAwait(false) is not { } member
                    || await TryFreezeAsync(member, limit.Token).ConfigureAwait(false),
                PollInterval, time, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!giveUp.IsCancellationRequested)
        {
            throw new RetryCheckpointException(Failure.StopTimeout, WhyNot(pid, init) ?? ProcessTree.About(
                pid,
                "It does not respond. It may be blocked in the kernel (vfork, a slow disk), have signal "
                + $"{JacketProtocol.JacketSignal} blocked, or be unable to use descriptors from 1000 up (ulimit -n)."));
        }
        catch (Exception e) when (e is CheckpointFailedException or RetryCheckpointException)
        {
            await giveUp.CancelAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>False if it has exited, called exec, or paused where it cannot be saved.</summary>
    private async Task<bool> TryFreezeAsync(JacketConnection member, CancellationToken cancellation)
    {
        PrepareHead asked = new()
        {
            Number = (ulong)number,
            Flags = PrepareFlags.Stand,
            StopTimeoutMs = (uint)timeout.TotalMilliseconds,
        };
        try
        {
            _asked[member] = true;
            await member.SendAsync(Frame.Of(FrameType.Prepare, asked, rest: [0])).ConfigureAwait(false);
            member.SignalAgain();
            Frame said = await member.NextAsync(number, cancellation).ConfigureAwait(false);
            return said.Type == FrameType.Standing
                ? _frozen.TryAdd(member.Pid, (member, said))
                : (Failure)said.Progress.Code == Failure.InVdso ? false : throw Refusal(said, member.Pid);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Null: it has ended.</summary>
    private async Task<JacketConnection?> ConnectedAsync(int pid, CancellationToken cancellation)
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

            if ((pid == init || MayBeSignalled(pid, status)) && looks++ % PollsPerSignal == 0)
            {
                JacketSignal.Send(pid);
            }

            await added.WaitAsync(PollInterval, time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// A child of posix_spawn blocks all signals, resets its handlers, and unblocks them again. The jacket's signal
    /// would kill it then. Its parent waits in the kernel until that is over, and cannot be paused.
    /// </summary>
    private bool MayBeSignalled(int pid, ProcessStatus status) =>
        status.Blocks(JacketProtocol.JacketSignal)
            ? (status.Parent == init || _frozen.ContainsKey(status.Parent))
                && ProcessStatus.OfLiving(pid) is { } since && since.Catches(JacketProtocol.JacketSignal)
            : status.Catches(JacketProtocol.JacketSignal);
}
