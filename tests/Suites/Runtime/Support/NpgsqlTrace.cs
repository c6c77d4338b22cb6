using System.Collections.Concurrent;
using System.Diagnostics;

namespace Ccr.Runtime.Tests;

/// <summary>A trace around the calling code that records Npgsql's spans, as OpenTelemetry does in a request.</summary>
internal sealed class NpgsqlTrace : IDisposable
{
    private readonly ActivityListener _listener;
    private readonly Activity _request = new("request");

    public NpgsqlTrace()
    {
        _listener = new()
        {
            ShouldListenTo = source => source.Name == "Npgsql",
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => Spans.Enqueue(string.Join(' ', span.TagObjects)),
        };
        ActivitySource.AddActivityListener(_listener);
        _request.Start();
    }

    public ConcurrentQueue<string> Spans { get; } = [];

    public void Dispose()
    {
        _request.Dispose();
        _listener.Dispose();
    }
}
