using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.TestSupport;

/// <summary>Provides fake loggers that share a collector. Levels below the minimum are disabled.</summary>
public sealed class LogRecorder(LogLevel minimum) : ILoggerProvider
{
    private readonly FakeLogCollector _collector = new();

    /// <summary>All records so far, including those that were logged at a disabled level.</summary>
    public IReadOnlyList<FakeLogRecord> Records => _collector.GetSnapshot();

    /// <summary>The messages so far, from the minimum level on.</summary>
    public IEnumerable<string> Messages => Records.Where(one => one.Level >= minimum).Select(one => one.Message);

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName)
    {
        FakeLogger logger = new(_collector, categoryName);
        for (LogLevel level = LogLevel.Trace; level < minimum; level++)
        {
            logger.ControlLevel(level, enabled: false);
        }

        return logger;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }
}
