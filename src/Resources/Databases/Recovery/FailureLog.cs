using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>Says each failure of a database once, however often it is met.</summary>
internal sealed class FailureLog(string name, ILogger logger)
{
    private readonly Lock _lock = new();
    private string _last = "";

    /// <summary>The log event. It takes the name and the sentence.</summary>
    public Action<ILogger, string, string> Write { get; init; } = DatabasesLog.Failed;

    /// <summary>A failure, in a sentence.</summary>
    public void Say(string sentence)
    {
        lock (_lock)
        {
            if (sentence == _last)
            {
                return;
            }

            _last = sentence;
        }

        Write(logger, name, sentence);
    }

    /// <summary>It works again.</summary>
    public void IsWell()
    {
        lock (_lock)
        {
            if (_last.Length == 0)
            {
                return;
            }

            _last = "";
        }

        DatabasesLog.IsWell(logger, name);
    }
}
