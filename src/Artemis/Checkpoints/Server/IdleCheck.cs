using Ccr.Artemis.Checkpoints.Processes;
using Ccr.Artemis.Checkpoints.Status;

namespace Ccr.Artemis.Checkpoints.Server;

/// <summary>
/// Tells <see cref="CheckpointScheduler"/> that a periodic checkpoint would have nothing new: no process has run since
/// the last one, and nothing below --files has changed.
/// </summary>
/// <remarks>
/// A checkpoint makes each process run, so their CPU time is read when they have settled. Input that came before that
/// is found by its traces: a handled signal, the time of a FIFO, or an outside client of a Unix socket. A door keeps
/// its input, and 'join' asks for a checkpoint itself.
/// </remarks>
internal sealed class IdleCheck(CheckpointServerOptions options, CheckpointTaker taker)
{
    private static readonly TimeSpan Settling = TimeSpan.FromMilliseconds(20);

    private (long FileTimeNs, ulong? Signals) _before;
    private (int Init, int Count, long UsedNs)? _settled;

    /// <summary>A periodic checkpoint is about to be taken.</summary>
    internal void Begin() => (_before, _settled) = ((FileClock.NowNs, SignalsHandled()), null);

    /// <summary>It has committed.</summary>
    /// <param name="wanted">Completes if the next one is needed at once.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal async Task SettleAsync(Task wanted, CancellationToken cancellation)
    {
        await Task.WhenAny(wanted, Task.Delay(Settling, options.Time, cancellation)).ConfigureAwait(false);
        if (!wanted.IsCompleted)
        {
            _settled = CpuTime();
        }
    }

    /// <summary>The parts of a group on several nodes cannot be seen from here.</summary>
    internal bool IsIdle()
    {
        try
        {
            return options.Settings.OwnHost == 0 && _settled is not null && CpuTime() == _settled
                && SignalsHandled() == _before.Signals && !MayHaveData(_before.FileTimeNs);
        }
        catch (IOException)
        {
            return false; // the checkpoint reports it
        }
    }

    /// <summary>Whether data may have come after a file time: by a Unix socket, a FIFO or below --files.</summary>
    /// <exception cref="IOException">A directory cannot be read.</exception>
    internal bool MayHaveData(long sinceNs)
    {
        return IsNew(OutsideConnections.LastClientNs(options.Folder))
            || ProcessResources.AllOf(taker.LastHead!).SelectMany(process => process.Descriptors).Any(
                one => one.IsOutsideUnixStream
                    || (one.FifoPath is { } path && FileState.Behind(path) is { } fifo && IsNew(fifo.WrittenNs)))
            || DirectoryCapture.Inside(options.Settings.Files, options.Folder.GroupRoot)
                .Exists(one => IsNew(one.State.ChangedNs));

        bool IsNew(long fileTimeNs) => !FileClock.IsOver(fileTimeNs, sinceNs);
    }

    private ulong? SignalsHandled()
    {
        using ProcessTable? table = ProcessTable.Open(options.Folder);
        return table?.SignalsHandled;
    }

    /// <summary>Null if a thread wants to run.</summary>
    private (int, int, long)? CpuTime() =>
        options.Folder.Init is { } init && ProcessTree.Below(init) is var processes
            && !processes.Exists(IdleWait.IsWaitingForProcessor)
            ? (init, processes.Count, IdleWait.UsedNs(processes))
            : null;
}
