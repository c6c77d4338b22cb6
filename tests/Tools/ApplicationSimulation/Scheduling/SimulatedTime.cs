namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>The scheduler's clock. A timer belongs to the process that has created it.</summary>
internal sealed class SimulatedTime : TimeProvider
{
    public static SimulatedTime Instance { get; } = new();

    public override long TimestampFrequency => 1_000_000;

    public static Task Pause(TimeSpan time)
    {
        TaskCompletionSource over = new();
        Instance.CreateTimer(_ => over.SetResult(), null, time, Timeout.InfiniteTimeSpan);
        return over.Task;
    }

    public override long GetTimestamp() => Scheduler.Instance.NowUs;

    public override DateTimeOffset GetUtcNow() => Scheduler.Instance.Date;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        SimulatedTimer timer = new(() => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class SimulatedTimer(Action callback) : ITimer
    {
        private readonly Scheduler _scheduler = Scheduler.Instance;
        private readonly SimulatedProcess? _process = Scheduler.Instance.Current;
        private int _version;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            int version = ++_version;
            if (!_isDisposed && dueTime >= TimeSpan.Zero)
            {
                _scheduler.Post(_process, (dueTime.Ticks / 10) + 1, () =>
                {
                    if (version == _version)
                    {
                        _ = period > TimeSpan.Zero && Change(period, period);
                        callback();
                    }
                });
            }

            return !_isDisposed;
        }

        public void Dispose() => (_isDisposed, _version) = (true, _version + 1);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
