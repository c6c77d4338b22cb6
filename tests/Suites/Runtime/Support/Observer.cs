using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>Keeps what an operator would see of this process: log lines and spans.</summary>
public sealed class Observer : ILoggerFactory
{
    private readonly LogRecorder _log = new(LogLevel.Information);
    private readonly ActivityListener _listener;

    public Observer() => ActivitySource.AddActivityListener(_listener = new ActivityListener
    {
        ShouldListenTo = source => source.Name == "Ccr",
        Sample = (ref _) => ActivitySamplingResult.AllData,
        ActivityStopped = Spans.Enqueue,
    });

    public ConcurrentQueue<Activity> Spans { get; } = [];

    /// <summary>The lines, as "LEVEL CATEGORY: TEXT", that have these words.</summary>
    public string[] Lines(string words) =>
    [
        .. _log.Records.Select(one => $"{one.Level} {one.Category}: {one.Message} {one.Exception?.Message}")
            .Where(line => line.Contains(words, StringComparison.Ordinal)),
    ];

    /// <summary>One property of each log event with this ID.</summary>
    public string[] Values(int id, string property) =>
    [
        .. _log.Records.Where(one => one.Id.Id == id).SelectMany(one => one.StructuredState ?? [])
            .Where(one => one.Key == property).Select(one => one.Value ?? ""),
    ];

    public ILogger CreateLogger(string categoryName) => _log.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
        _listener.Dispose();
        _log.Dispose();
    }
}
