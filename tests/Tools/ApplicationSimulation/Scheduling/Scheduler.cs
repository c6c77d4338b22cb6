namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>
/// Runs all threads of all processes one at a time, in an order that the seed determines. A thread runs until it
/// awaits or blocks. One that blocks keeps its real thread, and another real thread continues the loop. Time passes
/// only between steps.
/// </summary>
internal sealed class Scheduler(int seed)
{
    public const long Never = long.MaxValue / 4;

    private const int StepsMax = 3_000_000;

    private static readonly TimeSpan RealTimeout = TimeSpan.FromMinutes(2);
    private static readonly Stack<SemaphoreSlim> IdleThreads = [];

    [ThreadStatic]
    private static SemaphoreSlim? s_turn;

    private readonly PriorityQueue<Step, (long AtUs, long Number)> _steps = new();
    private readonly List<SimulatedProcess> _processes = [];
    private readonly SemaphoreSlim _ended = new(0);
    private readonly Random _order = new(seed);
    private Func<bool> _isOver = () => false;
    private long _number;

    public static Scheduler Instance { get; private set; } = null!;

    /// <summary>The source of all random numbers that the product draws.</summary>
    public Random Random { get; } = new(~seed);

    public long NowUs { get; private set; } = 1_000_000;

    /// <summary>How far all calendars are ahead of the steady clock.</summary>
    public TimeSpan DateOffset { get; set; }

    public DateTime Date => new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddTicks(NowUs * 10) + DateOffset;

    /// <summary>Null while a server runs.</summary>
    public SimulatedProcess? Current { get; private set; }

    /// <summary>The probability that a thread is preempted for up to a second before its next step.</summary>
    public double Preemption { get; set; }

    /// <summary>The first violation, or the first unhandled exception. It ends the run.</summary>
    public string? Failure { get; private set; }

    public void Fail(string why) => Failure ??= why;

    public SimulatedProcess StartProcess(string name, Func<Task> main)
    {
        SimulatedProcess process = new(name);
        _processes.Add(process);
        Post(process, 0, () => Watch(main()));
        return process;
    }

    /// <summary>Fails the run if this task of the current process throws.</summary>
    public void Watch(Task task)
    {
        SimulatedProcess process = Current!;
        task.ContinueWith(
            ended => _ = process.IsDead || (Failure ??= $"Exception in {process.Name}: {ended.Exception}") is null,
            default, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
    }

    /// <summary>Runs until the script has ended, and then kills all processes.</summary>
    /// <exception cref="TimeoutException">A thread is blocked in a call that is not redirected.</exception>
    public void Run(Func<Task> script)
    {
        Instance = this;
        bool hasEnded = false;
        StartProcess("script", async () =>
        {
            await script();
            hasEnded = true;
        });
        RunUntil(() => hasEnded || Failure is not null);
        _steps.Clear();
        _processes.ForEach(Kill);
        RunUntil(() => _processes.TrueForAll(one => one.Blocked.Count == 0));
    }

    public void Post(SimulatedProcess? process, long delayUs, Action act) =>
        _steps.Enqueue(new(process, act, null), (NowUs + delayUs, ++_number));

    /// <summary>Its blocked threads unwind with an exception. Nothing else of it runs again.</summary>
    public void Kill(SimulatedProcess process)
    {
        (process.IsDead, process.IsFrozen) = (true, false);
        process.Blocked.ForEach(thread => Resume(process, thread, 0));
    }

    public void Thaw(SimulatedProcess process)
    {
        process.IsFrozen = false;
        process.Held.ForEach(step => _steps.Enqueue(step, (NowUs + Jitter(), ++_number)));
        process.Held.Clear();
    }

    /// <summary>Blocks the calling thread. Returns false at the timeout.</summary>
    public bool WaitUntil(Func<bool> isReady, int timeoutMs = Timeout.Infinite)
    {
        long untilUs = timeoutMs < 0 ? Never : NowUs + (timeoutMs * 1_000L);
        while (!isReady())
        {
            SimulatedProcess process = Current is { IsDead: false } ? Current : throw new ProcessKilledException();
            if (NowUs >= untilUs)
            {
                return false;
            }

            BlockedThread thread = new(s_turn!, isReady);
            process.Blocked.Add(thread);
            if (untilUs != Never)
            {
                Resume(process, thread, untilUs - NowUs);
            }

            WakeIdleThread();
            thread.Turn.Wait(Timeout.Infinite);
        }

        return true;
    }

    private static void WakeIdleThread()
    {
        if (IdleThreads.TryPop(out SemaphoreSlim? idle))
        {
            idle.Release();
        }
        else
        {
            new Thread(Work) { IsBackground = true }.UnsafeStart();
        }
    }

    private static void Work()
    {
        s_turn = new(0);
        ExecutionContext empty = ExecutionContext.Capture()!;
        while (true)
        {
            SemaphoreSlim next = Instance.RunSteps(empty);
            IdleThreads.Push(s_turn);
            next.Release();
            s_turn.Wait(Timeout.Infinite);
        }
    }

    private void RunUntil(Func<bool> isOver)
    {
        _isOver = isOver;
        WakeIdleThread();
        if (!_ended.Wait(RealTimeout))
        {
            throw new TimeoutException($"{Current?.Name} does not yield. {Failure}");
        }
    }

    /// <summary>Returns the thread that has to continue instead of this one.</summary>
    private SemaphoreSlim RunSteps(ExecutionContext empty)
    {
        while (true)
        {
            CollectWork();
            if (_isOver() || !_steps.TryDequeue(out Step? step, out (long AtUs, long) due))
            {
                return _ended;
            }

            NowUs = Math.Max(NowUs, due.AtUs);
            Failure ??= _number > StepsMax ? "Liveness: the processes do not come to rest." : null;
            if (step.Process is { IsFrozen: true } frozen)
            {
                frozen.Held.Add(step);
            }
            else if (step.Thread is { } thread ? step.Process!.Blocked.Remove(thread) : step.Process?.IsDead != true)
            {
                (Current = step.Process)?.LoadStatics();
                if (step.Thread is not null)
                {
                    return step.Thread.Turn;
                }

                RunStep(step);
                ExecutionContext.Restore(empty);
            }
        }
    }

    private void RunStep(Step step)
    {
        try
        {
            step.Act!();
        }
        catch (Exception e)
        {
            Failure ??= step.Process?.IsDead == true ? null : $"Exception in {step.Process?.Name}: {e}";
        }
    }

    /// <summary>Schedules what the last step has queued, and the threads that it has unblocked.</summary>
    private void CollectWork()
    {
        while (CapturedPool.Take() is { } work)
        {
            Post(Current, Jitter(), work);
        }

        foreach (BlockedThread thread in Current?.Blocked ?? [])
        {
            if (!thread.IsDue && thread.IsReady())
            {
                thread.IsDue = true;
                Resume(Current!, thread, Jitter());
            }
        }

        Current = null;
    }

    private void Resume(SimulatedProcess process, BlockedThread thread, long delayUs) =>
        _steps.Enqueue(new(process, null, thread), (NowUs + delayUs, ++_number));

    private long Jitter() => _order.Next(1, _order.NextDouble() < Preemption ? 1_000_000 : 20);

    internal sealed record Step(SimulatedProcess? Process, Action? Act, BlockedThread? Thread);

    internal sealed class BlockedThread(SemaphoreSlim turn, Func<bool> isReady)
    {
        public SemaphoreSlim Turn => turn;

        public Func<bool> IsReady => isReady;

        public bool IsDue { get; set; }
    }

    private sealed class ProcessKilledException : Exception;
}
