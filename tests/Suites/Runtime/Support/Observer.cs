using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>Keeps what an operator would see of this process: log lines and spans.</summary>
public sealed class Observer : ILoggerFactory
{
    private readonly ConcurrentQueue<string> _lines = [];
    private readonly ConcurrentQueue<(int Id, KeyValuePair<string, object?> Property)> _values = [];
    private readonly ActivityListener _listener;

    public Observer() => ActivitySource.AddActivityListener(_listener = new ActivityListener
    {
        ShouldListenTo = source => source.Name == "Ccr",
        Sample = (ref _) => ActivitySamplingResult.AllData,
        ActivityStopped = Spans.Enqueue,
    });

    public ConcurrentQueue<Activity> Spans { get; } = [];

    /// <summary>The lines, as "LEVEL CATEGORY: TEXT", that have these words.</summary>
    public string[] Lines(string words) => [.. _lines.Where(line => line.Contains(words, StringComparison.Ordinal))];

    /// <summary>One property of each log event with this ID.</summary>
    public string[] Values(int id, string property) =>
        [.. _values.Where(one => one.Id == id && one.Property.Key == property).Select(one => $"{one.Property.Value}")];

    public ILogger CreateLogger(string categoryName) => new Logger(categoryName, this);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose() => _listener.Dispose();

    private sealed class Logger(string category, Observer observer) : ILogger
    {
        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            foreach (KeyValuePair<string, object?> one in state as IEnumerable<KeyValuePair<string, object?>> ?? [])
            {
                observer._values.Enqueue((eventId.Id, one));
            }

            observer._lines.Enqueue($"{logLevel} {category}: {formatter(state, exception)} {exception?.Message}");
        }
    }
}
