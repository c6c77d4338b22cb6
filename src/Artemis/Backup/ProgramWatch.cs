namespace Ccr.Artemis;

/// <summary>Whether a program is heard of that runs on another node.</summary>
internal sealed class ProgramWatch(TimeProvider time)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private long? _heardAt;
    private int? _exitCode;

    /// <summary>Its node has said something.</summary>
    internal void Heard()
    {
        lock (_lock)
        {
            _heardAt = time.GetTimestamp();
            _exitCode = null;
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
    /// Ends when nothing was heard of the program for so long, or it has ended. One that was never heard of, or not
    /// since its end was told here, is not lost.
    /// </summary>
    /// <returns>Its exit code; null: it is lost.</returns>
    internal async Task<int?> LostAsync(TimeSpan silence, CancellationToken cancellation)
    {
        int? exitCode;
        while (!IsOver(silence, out exitCode))
        {
            await Task.Delay(Left(silence), time, cancellation).ConfigureAwait(false);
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
            return exitCode is not null || (_heardAt is { } at && time.GetElapsedTime(at) >= silence);
        }
    }

    private TimeSpan Left(TimeSpan silence)
    {
        lock (_lock)
        {
            TimeSpan left = _heardAt is { } at ? silence - time.GetElapsedTime(at) : Look;
            return TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds, 1, Look.TotalMilliseconds));
        }
    }
}
