using System.Diagnostics.Metrics;
using Ccr.Client.Watching;
using Prometheus;

namespace Ccr.Services.Endpoints;

/// <summary>
/// Feeds the manager's instruments to prometheus-net, under the names that OpenTelemetry gives them. That library's own
/// adapter has other names, exports counters as gauges, and keeps a series for minutes after its subject is gone.
/// </summary>
internal sealed class PrometheusExporter : IDisposable
{
    private const int LabelsMax = 4;

    private readonly MeterListener _listener = new();
    private readonly CollectorRegistry _histograms = Metrics.NewCustomRegistry();
    private readonly Lock _observing = new();
    private MetricFactory? _observed;

    /// <param name="hasClient">True to export the instruments of an application's transactions too.</param>
    public PrometheusExporter(bool hasClient = false)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter == CcrManager.ManagerMeter.Meter
                || (hasClient && instrument.Meter.Name == Client.CcrTelemetry.Name))
            {
                listener.EnableMeasurementEvents(instrument, new Family(NameOf(instrument)));
            }
        };
        _listener.SetMeasurementEventCallback<double>(Record);
        _listener.SetMeasurementEventCallback<long>(Add);
        _listener.Start();
    }

    public static string NameOf(Instrument instrument) => instrument.Name.Replace('.', '_')
        + instrument.Unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" }
        + (instrument is ObservableCounter<double> or Counter<long> ? "_total" : "");

    public async Task<EndpointResponse> ScrapeAsync(CancellationToken cancellation)
    {
        CollectorRegistry observed = Metrics.NewCustomRegistry();
        lock (_observing)
        {
            _observed = Metrics.WithCustomRegistry(observed);
            _listener.RecordObservableInstruments();
        }

        using MemoryStream text = new();
        await observed.CollectAndExportAsTextAsync(text, cancellation).ConfigureAwait(false);
        await _histograms.CollectAndExportAsTextAsync(text, cancellation).ConfigureAwait(false);
        return new EndpointResponse(200, PrometheusConstants.TextContentTypeWithVersionAndEncoding, text.ToArray());
    }

    public void Dispose() => _listener.Dispose();

    private static string[] LabelsOf(ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
        [.. tags.ToArray().Select(tag => tag.Key.Replace('.', '_'))];

    /// <summary>A family has fixed labels. To Prometheus, an empty label is the same as none.</summary>
    private static KeyValuePair<string, object?>[] WithAllTags(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        KeyValuePair<string, object?>[] all = [new("ccr.outcome", ""), new("ccr.decider", ""), new("error.type", "")];
        foreach (KeyValuePair<string, object?> tag in tags)
        {
            for (int i = 0; i < all.Length; i++)
            {
                all[i] = all[i].Key == tag.Key ? tag : all[i];
            }
        }

        return all;
    }

    private void Add(
        Instrument instrument, long change, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        Family family = (Family)state!;
        string help = instrument.Description ?? "";
        if (instrument is Counter<long>)
        {
            Metrics.WithCustomRegistry(_histograms).CreateCounter(family.Name, help).Inc(change);
        }
        else
        {
            (family.Gauge ??= Metrics.WithCustomRegistry(_histograms).CreateGauge(family.Name, help)).Inc(change);
        }
    }

    private void Record(
        Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> measured, object? state)
    {
        Family family = (Family)state!;
        ReadOnlySpan<KeyValuePair<string, object?>> tags =
            instrument.Meter == CcrManager.ManagerMeter.Meter ? measured : WithAllTags(measured);
        Span<string> buffer = tags.Length <= LabelsMax ? ["", "", "", ""] : new string[tags.Length].AsSpan();
        for (int i = 0; i < tags.Length; i++)
        {
            buffer[i] = tags[i].Value as string ?? "";
        }

        ReadOnlySpan<string> values = buffer[..tags.Length];
        string help = instrument.Description ?? "";
        if (instrument is Histogram<double> histogram)
        {
            family.Histogram ??= Metrics.WithCustomRegistry(_histograms).CreateHistogram(
                family.Name, help, LabelsOf(tags),
                new HistogramConfiguration { Buckets = [.. histogram.Advice!.HistogramBucketBoundaries!] });
            family.Histogram.WithLabels(values).Observe(value, Exemplar.None);
        }
        else if (instrument is ObservableCounter<double>)
        {
            _observed!.CreateCounter(family.Name, help, LabelsOf(tags)).WithLabels(values).IncTo(value);
        }
        else
        {
            _observed!.CreateGauge(family.Name, help, LabelsOf(tags)).WithLabels(values).Set(value);
        }
    }

    private sealed record Family(string Name)
    {
        public Histogram? Histogram { get; set; }

        public Gauge? Gauge { get; set; }
    }
}
