using Microsoft.Extensions.Logging;

namespace Ccr.Common.Utilities;

/// <summary>
/// Adapts a delegate that takes lines, such as a public <c>Log</c> option, to <see cref="ILogger"/>. The delegate
/// receives the text of every event, whatever its level, followed by the event's exception.
/// </summary>
/// <param name="log">The caller's delegate, if there is one.</param>
/// <param name="logger">The caller's logger, if there is one.</param>
internal sealed class DelegateLogger(Action<string>? log, ILogger? logger = null) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => logger?.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) =>
        log is null ? logger?.IsEnabled(logLevel) == true : logLevel != LogLevel.None;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (logger?.IsEnabled(logLevel) == true)
        {
            logger.Log(logLevel, eventId, state, exception, formatter);
        }

        log?.Invoke(exception is null ? formatter(state, null) : $"{formatter(state, exception)} {exception}");
    }
}
