using Ccr.Client;

namespace Ccr.Artemis;

/// <summary>
/// The backup's failure detector. <see cref="BackupHandler"/> reports each message to it, and
/// <see cref="BackupServer.LostAsync"/> waits on it.
/// </summary>
internal sealed class PrimaryMonitor(TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly AsyncSignal _switchover = new();
    private long? _heardAt;
    private int? _exitCode;

    /// <summary>The primary has ended the program, so that this node resumes it.</summary>
    internal bool IsSwitchover => _switchover.Signaled.IsCompleted;

    internal void SwitchOver() => _switchover.Set();

    /// <summary>Lets a primary that has not been heard count as silent after a grace period.</summary>
    internal void Expect(TimeSpan grace)
    {
        lock (_lock)
        {
            _heardAt ??= time.GetTimestamp() + (long)(grace.TotalSeconds * time.TimestampFrequency);
        }
    }

    /// <summary>A message from the primary has arrived.</summary>
    internal void Heard()
    {
        lock (_lock)
        {
            _heardAt = time.GetTimestamp();
            _exitCode = null;
            _switchover.Reset();
        }
    }

    /// <summary>It has ended by itself.</summary>
    internal void Ended(int exitCode)
    {
        lock (_lock)
        {
            _exitCode = exitCode;
        }
    }

    /// <summary>
    /// Waits until the primary has been silent for that long, or the program has exited. A primary is not lost if it
    /// has never been heard, or not since it reported an exit.
    /// </summary>
    /// <returns>Its exit code; null: it is lost.</returns>
    internal async Task<int?> LostAsync(TimeSpan silence, CancellationToken cancellation)
    {
        int? exitCode;
        while (!IsOver(silence, out exitCode))
        {
            await _switchover.Signaled.WaitAsync(Left(silence), time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }

        if (exitCode is not null)
        {
            lock (_lock)
            {
                (_heardAt, _exitCode) = (null, null);
            }
        }

        return exitCode;
    }

    /// <summary>The same as it is now.</summary>
    internal bool IsOver(TimeSpan silence, out int? exitCode)
    {
        lock (_lock)
        {
            exitCode = _exitCode;
            return exitCode is not null || IsSwitchover || (_heardAt is { } at && time.GetElapsedTime(at) >= silence);
        }
    }

    private TimeSpan Left(TimeSpan silence)
    {
        lock (_lock)
        {
            TimeSpan left = _heardAt is { } at ? silence - time.GetElapsedTime(at) : PollInterval;
            return TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds, 1, PollInterval.TotalMilliseconds));
        }
    }
}
