using Ccr.Artemis.Checkpoints.Processes;
using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>
/// Ends a running program on purpose: 'stop', 'switchover', and the shutdown of 'up'. Each request returns a sentence
/// for the operator, or throws <see cref="CheckpointFailedException"/>.
/// </summary>
internal sealed class GroupLifecycle(
    CheckpointServerOptions options, GroupStore store, FinalCheckpoint final, CheckpointScheduler scheduler,
    BackupBranch? backup, DoorSupervisor? doors, GroupHome? home, ProcessWatch? watch)
{
    private const int SigTerm = 15;
    private const int HungUp = 128 + 1, Interrupted = 128 + 2, Aborted = 128 + 6, Killed = 128 + 9;
    private const int Terminated = 128 + SigTerm;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan TrialTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(90);

    private readonly TaskCompletionSource<ProgramExit?> _ended =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task _requests = Task.CompletedTask;
    private volatile Task _partsEnded = Task.CompletedTask;
    private volatile bool _hasTerminatedSeveral;
    private volatile bool _isInterrupted;

    /// <summary>Null unless the program is being ended on purpose.</summary>
    internal ProgramEnd? Planned { get; private set; }

    /// <summary>Whether the program has ended in a way after which 'up' resumes it.</summary>
    internal bool HasCrashed { get; private set; }

    /// <summary>Whether a service has ended before it told anybody anything, so that it starts afresh.</summary>
    internal bool HasFailedToStart { get; private set; }

    /// <summary>The exit code of the first process, or of the one whose crash has ended the group.</summary>
    internal int ExitCode { get; private set; }

    /// <summary>The crash of a single process that has ended the group, or null.</summary>
    internal ProcessCrash? Crash { get; private set; }

    private string Name => options.Folder.Name;

    /// <summary>
    /// The operator has pressed Ctrl-C. If the program then fails, it is not restarted. A service is killed, because no
    /// checkpoint may have its shutdown.
    /// </summary>
    internal void Interrupt()
    {
        _isInterrupted = true;
        watch?.TurnOff();
        if (options.Settings.NeverEnds && Planned is null && options.Folder.Member is { } pid)
        {
            options.Kill(pid);
        }
    }

    /// <summary>All participants know of the exit. Null: the server ends first.</summary>
    internal void Ended(ProgramExit? exit) => _ended.TrySetResult(exit);

    /// <summary>
    /// What the launcher's exit code means. A crash without a fatal signal gets the code of SIGABRT, which a backup of
    /// any release knows as a crash.
    /// </summary>
    internal async Task<ProgramExit> ExitOfAsync(int code)
    {
        if (code == 0)
        {
            watch?.LookAfterEnd();
        }

        Crash = code is 0 or Killed ? watch?.Crash : null;
        bool isStopped = _isInterrupted && options.Settings.NeverEnds && Planned is null;
        ExitCode = code = isStopped ? Interrupted : Crash?.Code ?? code;

        // A start script dies of SIGTERM at once, and the launcher does not wait for the server behind it.
        await Poll.UntilAsync(
            () => (!_hasTerminatedSeveral || options.Folder.AnyMember is null) && _partsEnded.IsCompleted,
            PollInterval, options.Time, CancellationToken.None).ConfigureAwait(false);

        HasFailedToStart = options.Settings.NeverEnds && Planned is null && !CrashRule.IsKill(code)
            && Crash is null or { Response: CrashResponse.CountAsProgram } && options.Folder.IsSilent;
        int meaning = Planned == ProgramEnd.Exited && code == Terminated ? (_hasTerminatedSeveral ? 0 : code)
            : HasFailedToStart ? (DoorSupervisor.IsNormalExit(code) ? code : 1)
            : Planned is not null || isStopped || PartLimits.IsKilled(code) ? code
            : Crash is not null || options.Settings.NeverEnds ? Aborted
            : !options.Settings.IsService || code is 0 or HungUp or Interrupted or Terminated || !HasCheckpoint() ? code
            : _isInterrupted ? Interrupted
            : Aborted;
        HasCrashed = Planned is null && PartLimits.IsKilled(meaning);
        return new ProgramExit(meaning) { Planned = Planned, IsFailedStart = HasFailedToStart };
    }

    internal Task<string> StopAsync() => InTurnAsync(async () =>
    {
        long number = await final.TakeAsync(static () => true, _ended.Task).ConfigureAwait(false) ?? throw NotTaken();
        await EndAsync(ProgramEnd.Stopped).ConfigureAwait(false);
        return $"'{Name}' was stopped at checkpoint {number}.";
    });

    internal Task<string> TerminateAsync() => InTurnAsync(async () =>
    {
        ProgramExit exit = await EndAsync(ProgramEnd.Exited).ConfigureAwait(false);
        return $"'{Name}' has exited with {ExitCode}." + (PartLimits.IsKilled(exit.Code)
            ? " That is a crash, so it may not have saved its state. "
                + $"'ccrctl artemis restart {options.Folder.InShell}' resumes its last checkpoint."
            : string.Concat((home?.RemoteNodes() ?? []).Select(node =>
                $" The part on {node} may still be running, because that node is unreachable or has an earlier "
                + "release. Send SIGTERM to its ccrctl.")));
    });

    internal Task<string> SwitchOverAsync() => InTurnAsync(async () =>
    {
        await AwaitBackupAsync().ConfigureAwait(false);
        if (await backup!.WarmUpAsync().ConfigureAwait(false))
        {
            await final.TakeAsync(static () => false, _ended.Task).ConfigureAwait(false); // this node's rehearsal
            await AwaitBackupAsync().ConfigureAwait(false);
        }

        long number = await final.TakeAsync(() => backup!.IsPaired, _ended.Task).ConfigureAwait(false)
            ?? throw NotTaken();
        return (await EndAsync(ProgramEnd.SwitchedOver).ConfigureAwait(false)).IsTakenOver
            ? $"{options.Settings.Backup} has taken '{Name}' over at checkpoint {number}."
            : throw new CheckpointFailedException(
                $"'{Name}' was stopped at checkpoint {number}, but {options.Settings.Backup} has not confirmed the "
                + $"switchover. Check 'ccrctl artemis status {options.Folder.InShell}' on both nodes.");
    });

    /// <summary>
    /// The machine is going down, so the program ends in any case. The backup takes over unless that is known to fail.
    /// </summary>
    internal Task<string> ShutDownAsync() => InTurnAsync(async () =>
    {
        // Behind a door, the last committed checkpoint already covers everything that clients have seen.
        bool isSaved = await final.TakeAsync(static () => true, _ended.Task).ConfigureAwait(false) is not null
            || doors is not null;
        StatusProblem? obstacle = backup?.Obstacles().FirstOrDefault(one => !BackupBranch.MayPass(one));
        string[] warnings = [.. UncoveredWrites.LossesOfMove(options.Folder).Select(loss => $"Warning: {loss}")];
        ProgramExit exit = await EndAsync(
            !isSaved ? ProgramEnd.Exited
            : backup is null || obstacle is not null ? ProgramEnd.Stopped
            : ProgramEnd.SwitchedOver).ConfigureAwait(false);
        return exit.IsTakenOver ? string.Join(' ', [$"{options.Settings.Backup} has taken '{Name}' over.", .. warnings])
            : isSaved ? $"'{Name}' was stopped. {obstacle?.Text}".TrimEnd()
            : $"'{Name}' was terminated, because no final checkpoint was committed. The next 'up' keeps its files, "
                + "and deletes its checkpoints. To go back to the last one instead, use "
                + $"'ccrctl artemis restart {options.Folder.InShell}'.";
    });

    /// <summary>
    /// Without one, a job's failure is a failed start. Reported as a crash, it would make the backup resume the
    /// previous run.
    /// </summary>
    private bool HasCheckpoint() => store.Read(state => state.Candidates.Any() || state.InDoubt.Any());

    private async Task<string> InTurnAsync(Func<Task<string>> request)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Interlocked.Exchange(ref _requests, done.Task).ConfigureAwait(false);
        try
        {
            return _ended.Task.IsCompleted ? throw NotRunning() : await request().ConfigureAwait(false);
        }
        finally
        {
            done.SetResult();
        }
    }

    /// <summary>Waits for a trial restore that is under way. Any other obstacle rejects the switchover.</summary>
    private Task AwaitBackupAsync()
    {
        long began = options.Time.GetTimestamp();
        return Poll.UntilAsync(IsReady, StatusPublisher.Interval / 4, options.Time, CancellationToken.None);

        bool IsReady()
        {
            if ((backup?.Obstacles() ?? [new(StatusProblem.Backup, "The group has no backup.")])
                is not [_, ..] obstacles)
            {
                return true;
            }

            if (options.Time.GetElapsedTime(began) > TrialTimeout
                || obstacles.Any(one => one.Kind is not (StatusProblem.Starting or StatusProblem.NoCheckpoint
                    or StatusProblem.Behind)))
            {
                throw new CheckpointFailedException(
                    $"'{Name}' keeps running here. {string.Join(' ', obstacles.Select(one => one.Text))}");
            }

            return false;
        }
    }

    private async Task<ProgramExit> EndAsync(ProgramEnd how)
    {
        int pid = options.Folder.Member ?? throw NotRunning();
        Planned = how;
        watch?.TurnOff();
        if (how == ProgramEnd.SwitchedOver && doors is not null)
        {
            await doors.PrepareSwitchoverAsync().ConfigureAwait(false);
        }

        if (how == ProgramEnd.Exited)
        {
            _partsEnded = home?.TerminatePartsAsync() ?? Task.CompletedTask;
            TerminateAll();
        }
        else
        {
            _ = Libc.kill(pid, Libc.SigKill);
        }

        try
        {
            return await _ended.Task.WaitAsync(ExitTimeout, options.Time).ConfigureAwait(false) ?? throw NotRunning();
        }
        catch (TimeoutException)
        {
            Planned = how == ProgramEnd.Exited ? null : how;
            options.Folder.NoteSupervised(options.Settings.IsService);
            string late = _partsEnded.IsCompleted
                ? $"The program, process {Processes().FirstOrDefault(pid)},"
                : "A part on another node";
            _partsEnded = Task.CompletedTask;
            throw new CheckpointFailedException($"{late} has not ended within {ExitTimeout.TotalSeconds:F0} s.");
        }
    }

    internal void TerminateAll()
    {
        watch?.TurnOff();
        options.Folder.NoteSupervised(false);
        OrderedTermination termination = new(options.Folder.PartFolders.Prepend(options.Folder));
        _hasTerminatedSeveral |= termination.Count > 1;
        _ = termination.RunAsync(options.Time);
    }

    /// <summary>All on this machine, including daemons, joined commands and adopted parts.</summary>
    private IEnumerable<int> Processes() => options.Folder.PartFolders.Prepend(options.Folder).SelectMany(
        folder => folder.Init is { } init ? ProcessTree.Below(init) : folder.First is { } first ? [first] : []);

    private CheckpointFailedException NotRunning() => new($"The program of '{Name}' is not running.");

    private CheckpointFailedException NotTaken() => _ended.Task.IsCompleted ? NotRunning() : new(
        $"'{Name}' keeps running here, because no final checkpoint was committed. "
        + (scheduler.Failure ?? backup?.Obstacles().FirstOrDefault()?.Text
            ?? $"See 'ccrctl artemis status {options.Folder.InShell}'."));
}
