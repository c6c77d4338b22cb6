using Ccr.Common.Utilities;
using Ccr.Protocol;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis.Checkpoints.Processes;

/// <summary>
/// Ends the group when a process of its checkpoints has crashed. It looks at each pause, so that no checkpoint has the
/// consequences, and no door releases them. The launcher does the same for the first process.
/// </summary>
/// <param name="options">The group.</param>
/// <param name="store">Its checkpoints.</param>
/// <param name="connected">The IDs of the processes whose jackets are connected.</param>
internal sealed partial class ProcessWatch(
    CheckpointServerOptions options, GroupStore store, Func<IEnumerable<int>> connected)
    : ICheckpointParticipant, IDisposable
{
    /// <summary>How its errors begin, for <c>CheckpointServer.IsUrgent</c>.</summary>
    internal const string Prefix = "A process has crashed: ";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    /// <summary>For a parent that has reaped a child, and has not noted the status yet.</summary>
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly List<WatchedProcess> _watched = []; // the first process is the last
    private readonly HashSet<int> _known = [];
    private ProcessTable? _table;
    private int? _first, _init;
    private long? _restoredAt;
    private bool _isOff;

    /// <summary>The crash for which the group was ended, or null.</summary>
    internal ProcessCrash? Crash { get; private set; }

    /// <summary>For the status: the last process that was left to its parent, or null.</summary>
    internal string? Loss { get; private set; }

    /// <inheritdoc/>
    public bool AllowsDirectCommit => true;

    /// <summary>A plain 'run' leaves each child to its parent.</summary>
    internal static bool IsWantedFor(GroupSettings settings) => settings.IsService || settings.HasOwnNetwork;

    /// <summary>An idle group has no pauses.</summary>
    internal Task RunAsync(CancellationToken stop) =>
        new PeriodicJob("the watch of the group's processes", Interval, options.Time, options.Events).RunAsync(
            _ =>
            {
                Look(isOver: false);
                return Task.CompletedTask;
            },
            stop);

    /// <summary>The program is being ended on purpose.</summary>
    internal void TurnOff()
    {
        lock (_lock)
        {
            _isOff = true;
        }
    }

    /// <summary>The others may have ended normally because one has crashed, as in a pipeline.</summary>
    internal void LookAfterEnd() => Look(isOver: true);

    /// <inheritdoc/>
    public Task StartingAsync(RestartRequest? restart, ILogger notices, CancellationToken cancellation)
    {
        Forget();
        if (restart is null)
        {
            options.Folder.CrashedProcesses = null;
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task RestoredAsync(CancellationToken cancellation)
    {
        Forget();
        _restoredAt = options.Time.GetTimestamp();
        Add(options.Folder.Init is { } init ? ProcessTree.Below(init) : []);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task PausedAsync(long number, CancellationToken cancellation)
    {
        bool isCertain = Look(isOver: false);
        if (Crash is not null)
        {
            throw new CheckpointFailedException("The program has ended.");
        }

        Add(connected());
        return isCertain
            ? Task.CompletedTask
            : throw new RetryCheckpointException(Failure.Passing, "A process has ended, and its status is not known.");
    }

    public void Dispose() => Forget();

    /// <summary>A process was killed or has crashed, so the whole group was ended.</summary>
    /// <remarks>Find the cause. <c>up</c> resumes the last checkpoint. Otherwise run <c>restart</c>.</remarks>
    [LoggerMessage(1830, LogLevel.Error, Prefix + "{Process}. The group goes back to its last checkpoint.")]
    private static partial void ProcessCrashed(ILogger logger, string process);

    /// <summary>A process has crashed again after a restart, and its parent handles that.</summary>
    /// <remarks>Find the cause.</remarks>
    [LoggerMessage(1831, LogLevel.Error, Prefix + "{Reason}")]
    private static partial void ProcessLeftToParent(ILogger logger, string reason);

    private void Forget()
    {
        lock (_lock)
        {
            _watched.ForEach(one => one.Dispose());
            _watched.Clear();
            _known.Clear();
            _table?.Dispose();
            (_table, _restoredAt, _isOff, Crash) = (null, null, false, null);
        }
    }

    private void Add(IEnumerable<int> pids)
    {
        lock (_lock)
        {
            if (_table is null)
            {
                _table = ProcessTable.Open(options.Folder);
                (_first, _init) = (options.Folder.First, options.Folder.Init);
            }

            foreach (int pid in pids.Where(pid => pid != _init && !_known.Contains(pid)))
            {
                if (WatchedProcess.Open(pid) is { } process)
                {
                    _watched.Insert(pid == _first ? _watched.Count : 0, process);
                    _known.Add(pid);
                }
            }
        }
    }

    /// <summary>False if a process has ended whose status may still become known.</summary>
    private bool Look(bool isOver)
    {
        lock (_lock)
        {
            if (_isOff || _table is null)
            {
                return true;
            }

            bool[] hasEnded = WatchedProcess.HaveEnded(_watched);
            ProcessTable.Entry[] entries = _table.ReadEntries();
            bool isCertain = true;
            for (int i = _watched.Count - 1; i >= 0 && !_isOff; i--)
            {
                WatchedProcess process = _watched[i];
                int at = Array.FindIndex(entries, one => one.InnerPid == process.InnerPid);
                process.Entry = at < 0 ? process.Entry : entries[at];
                if (hasEnded[i])
                {
                    isCertain &= TryJudgeEnd(process, isOver);
                }
                else if (ShutdownOf(process) is { } code)
                {
                    Respond(process, code);
                }
            }

            return isCertain;
        }
    }

    private int? ShutdownOf(WatchedProcess process) => process.Entry is { FromOutside: not 0 } entry
        ? CrashRule.ShutdownOf(entry, options.Settings, process.IsJava)
        : null;

    private bool TryJudgeEnd(WatchedProcess process, bool isOver)
    {
        int? status = process.ReadStatus();
        if (status is null && !isOver && process.Entry is not null
            && options.Time.GetElapsedTime(process.EndSeenAt ??= options.Time.GetTimestamp()) < StatusTimeout)
        {
            return false;
        }

        if (process.Pid == _first && status is not (0 or null))
        {
            _isOff = true; // the launcher may kill the others now
        }
        else if (process.Entry is { } entry
            && (ShutdownOf(process) ?? CrashRule.CodeOf(entry, status ?? 0, options.Settings)) is { } code
            && (isOver || (_init is { } init && !ProcessStatus.IsKilled(init))))
        {
            Respond(process, code);
        }

        _watched.Remove(process);
        _known.Remove(process.Pid);
        process.Dispose();
        return true;
    }

    private void Respond(WatchedProcess process, int code)
    {
        string what = $"{Printable.Of(process.Name)} (process {process.Pid}) "
            + (code > CrashRule.BySignal ? $"got signal {code - CrashRule.BySignal}" : $"exited with {code}");
        ProcessCrash crash = Count(process, code);
        if (crash.Response == CrashResponse.LeaveToParent)
        {
            Loss = $"{what}, as before the last restart. It was left to its parent, and its memory is lost.";
            ProcessLeftToParent(options.Events, Loss);
            process.Entry = null;
            _watched.Remove(process); // it may still be shutting down
            process.Dispose();
            return;
        }

        (Crash, _isOff) = (crash, true);
        if (options.Folder.Member is { } pid)
        {
            options.Kill(pid);
        }

        ProcessCrashed(options.Events, what);
    }

    private ProcessCrash Count(WatchedProcess process, int code)
    {
        try
        {
            return process.Pid == _first ? new(code) : ProcessCrash.Count(
                options.Folder, process.Entry!.Value, code,
                store.Read(state => state.Candidates.LastOrDefault()?.Number ?? 0),
                _restoredAt is { } at && options.Time.GetElapsedTime(at) < ProcessCrash.Soon);
        }
        catch (IOException)
        {
            return new(code); // the disk has failed, so nothing else limits the restarts
        }
    }
}
