using System.Diagnostics;
using Ccr.Client;
using OpenTelemetry;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Ccr.Sidecar;

/// <summary>Sends Ccr's spans to a collector by OTLP. OpenTelemetry reads its own variables.</summary>
internal static class SpanExport
{
    /// <summary>Only then is OpenTelemetry loaded.</summary>
    public static bool HasCollector =>
        !string.IsNullOrWhiteSpace(Environment.GetEnvironmentVariable("OTEL_EXPORTER_OTLP_ENDPOINT"));

    /// <summary>
    /// Leaves out Npgsql's spans, which have SQL and make a commit slower (ADR 42). Disposal sends the last spans.
    /// </summary>
    /// <param name="application">The spans' service name, unless OTEL_SERVICE_NAME gives one.</param>
    public static IDisposable Start(string? application) => Sdk.CreateTracerProviderBuilder()
        .ConfigureResource(resource =>
            resource.AddService(application is [_, ..] ? application : SidecarHost.Name)
                .AddEnvironmentVariableDetector())
        .AddSource(CcrTelemetry.Name)
        .AddProcessor(static _ => new WithoutErrorText())
        .AddOtlpExporter()
        .Build();

    /// <summary>A server's error may quote SQL, data or a token. The tag error.type stays.</summary>
    private sealed class WithoutErrorText : BaseProcessor<Activity>
    {
        public override void OnEnd(Activity data) => data.SetStatus(data.Status, description: null);
    }
}
