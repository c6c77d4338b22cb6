using Ccr.Protocol;

namespace Ccr.Transport;

/// <summary>
/// A log throttle. The first message is logged at once. All that follow within five minutes
/// (<see cref="TransportLimits.SameWordsAfter"/>) are logged as one line, with their count and the last of them.
/// Messages are not compared, because they contain text from peers.
/// </summary>
/// <param name="log">Receives the lines, with control characters escaped. Null discards them.</param>
/// <param name="time">The clock.</param>
internal sealed class RareWords(Action<string>? log, TimeProvider time)
{
    private readonly Lock _lock = new();
    private ITimer? _window;
    private string _last = "";
    private long _more;
    private int _logged;
    private bool _ended;

    /// <summary>How many messages are logged at once before the throttle begins to count. The default is 1.</summary>
    public int Burst { get; init; } = 1;

    /// <summary>Logs the line now, or counts it.</summary>
    public void Say(string line)
    {
        ArgumentNullException.ThrowIfNull(line);
        if (log is null)
        {
            return;
        }

        lock (_lock)
        {
            if (_window is not null && _logged >= Burst)
            {
                _last = line;
                _more++;
                return;
            }

            _logged++;
            if (!_ended)
            {
                _window ??= time.CreateTimer(
                    _ => EndWindow(), null, TransportLimits.SameWordsAfter, Timeout.InfiniteTimeSpan);
            }
        }

        log(Printable.Of(line));
    }

    /// <summary>Logs what was only counted so far, without waiting for the end of the five minutes.</summary>
    public void End()
    {
        lock (_lock)
        {
            _ended = true;
        }

        EndWindow();
    }

    private void EndWindow()
    {
        string? told = null;
        lock (_lock)
        {
            if (_more > 0)
            {
                told = _more == 1 ? _last : $"{_more} more messages, the last: {_last}";
            }

            if (told is null || _ended)
            {
                _window?.Dispose();
                _window = null;
                _logged = 0;
            }
            else
            {
                _window?.Change(TransportLimits.SameWordsAfter, Timeout.InfiniteTimeSpan);
            }

            _more = 0;
        }

        if (told is not null)
        {
            log?.Invoke(Printable.Of(told));
        }
    }
}
