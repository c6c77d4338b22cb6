using System.Diagnostics;
using System.Transactions;
using Ccr.Client.Ambient;
using Ccr.Client.Escapes;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Sees the HTTP requests that a transaction sends, and that its rollback cannot undo. A write to a service is rejected
/// before it is sent, and any other forbids a retry. This covers every SocketsHttpHandler that has an
/// ActivityHeadersPropagator. Those for etcd and for forwarding between replicas have none.
/// </summary>
/// <remarks>
/// .NET asks a DiagnosticListener before it builds the event, so a request outside a transaction allocates only the
/// state of one async method. Only the activity's events would make .NET start a trace, and send its header. A listener
/// of the meter gets no path or headers, and one of the EventSource gets about ten events for each request.
/// </remarks>
internal sealed class OutsideRequests : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    /// <summary>The header of the request by which a caller finds a service's replica.</summary>
    public const string DiscoveryHeader = "ccr-discovery";

    private const string Listener = "HttpHandlerDiagnosticListener", Sending = "System.Net.Http.Request";

    /// <summary>The headers of requests that join, of Ccr's own, and of Sentry and Datadog.</summary>
    private static readonly string[] IgnoredHeaders =
    [
        RequestContext.Header, RequestContext.Header + "-bin", DiscoveryHeader, "X-Sentry-Auth", "Datadog-Meta-Lang",
    ];

    /// <summary>The endpoints of OTLP, Zipkin, Application Insights, Seq, Loki and Splunk.</summary>
    private static readonly string[] TelemetryPaths =
    [
        "/v1/traces", "/v1/metrics", "/v1/logs", "/api/v2/spans", "/v2/track", "/v2.1/track", "/api/events/raw",
        "/ingest/clef", "/loki/api/v1/push", "/services/collector", "/services/collector/event",
    ];

    private static readonly Lazy<IDisposable> Subscription =
        new(static () => DiagnosticListener.AllListeners.Subscribe(new OutsideRequests()));

    /// <summary>The request of <see cref="SeesRequests"/>, until the listener has seen it.</summary>
    [ThreadStatic]
    private static HttpRequestMessage? s_probe;

    /// <summary>Also true in a scope that Ccr has not joined yet.</summary>
    private static bool IsInTransaction => TransactionContext.Locate() switch
    {
        Transaction or WorkPlace.Outlived { Scope: not null } => true,
        WorkPlace.None or WorkPlace.CompletedScope or WorkPlace.Outlived => false,
        WorkPlace.InAction entered => entered.Root.Action.State.IsOpen,
        WorkPlace.InRequest => true,
    };

    /// <summary>Starts to listen, for the rest of the process. Call it before a transaction can be ambient.</summary>
    public static void Watch() => _ = Subscription.Value;

    /// <summary>Sends a request that ends in this listener. Returns false if the listener has not seen it.</summary>
    public static bool SeesRequests()
    {
        Watch();
        using HttpMessageInvoker client = new(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = static (_, _) => ValueTask.FromException<Stream>(new IOException("It is only a probe.")),
        });
        using HttpRequestMessage probe = s_probe = new(HttpMethod.Post, "http://probe.invalid/");
        try
        {
            client.Send(probe, CancellationToken.None).Dispose();
        }
        catch (Exception e) when (e is OperationCanceledException or HttpRequestException)
        {
            // The listener has ended the request, or the callback has.
        }

        return Interlocked.Exchange(ref s_probe, null) is null;
    }

    /// <summary>Records a request or a message in each transaction whose retry would repeat it.</summary>
    /// <param name="target">Where it goes.</param>
    /// <param name="describe">Gets the name of the application.</param>
    /// <exception cref="TransactionAbortedException">Its attempt has failed, so a retry may already run.</exception>
    public static void Note(string target, Func<string, string> describe)
    {
        EscapedWrites.CheckAttempt(target);
        if (EscapedWrites.AreWatched && EscapedWrites.Unentered is { } unentered)
        {
            unentered.State.Effect.NoteRequest(describe(unentered.Context.Application));
        }

        foreach (TransactionContext repeating in TransactionContext.FindRepeating()
            .Where(static one => !CompensatedCall.Covers(one)))
        {
            repeating.Effect.NoteRequest(describe(repeating.Application));
        }
    }

    public static bool IsRead(HttpRequestMessage request) => IsRead(request.Method.Method);

    public static bool IsRead(string method) => method is "GET" or "HEAD" or "OPTIONS" or "QUERY";

    /// <summary>The scheme, host and port. The rest can hold a secret, as a webhook's path does.</summary>
    public static string DestinationOf(Uri address) =>
        address.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <inheritdoc/>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == Listener)
        {
            value.Subscribe(
                this,
                static name => name == Sending && (IsInTransaction || EscapedWrites.AreWatched || s_probe is not null));
        }
    }

    /// <inheritdoc/>
    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (s_probe is not null && value.Key == Sending && ServiceNames.Request.ValueOf(value.Value) == s_probe)
        {
            s_probe = null;
            throw new OperationCanceledException(); // before .NET counts the request in its metrics
        }

        WorkNeeds.Current?.HasSentRequest = true;

        // The event also arrives if only another subscriber has asked for it.
        if (value.Key != Sending
            || ServiceNames.Request.ValueOf(value.Value)
                is not HttpRequestMessage { RequestUri: { IsAbsoluteUri: true } address } request
            || IsRead(request) || IsIgnored(request, address))
        {
            return;
        }

        if (KnownAddresses.ServiceAt(address) is { } service)
        {
            EscapedWrites.Check(IsInTransaction ? throw WouldNotJoin(request, service) : service);
        }
        else if (!KnownAddresses.IsRepeatable(address) && !AskingRequests.OnlyAsks(request.Method, address))
        {
            Note(DestinationOf(address), application => TextOf(application, request.Method, address));
        }
    }

    /// <inheritdoc/>
    public void OnCompleted()
    {
    }

    /// <inheritdoc/>
    public void OnError(Exception error)
    {
    }

    private static string TextOf(string application, HttpMethod method, Uri address) =>
        $"The application {application} has sent a {method} request to {DestinationOf(address)}, which a "
        + "rollback cannot undo. Send it from AfterCommit or the outbox, or in CallWithCompensationAsync. If it may be "
        + "repeated, send it in a TransactionScope with Suppress, or call "
        + $"AllowRepeatedRequests(\"{address.IdnHost}\") in that application's AddCcr. A path may follow the host.";

    private static InvalidOperationException WouldNotJoin(HttpRequestMessage request, string service) => new(
        $"This {request.Method} request to the service {service} was not sent, because its client does not carry the "
        + "transaction. Get the client from IHttpClientFactory. For gRPC, add "
        + $"AddCcrInterceptor(\"{service}\") to the client. If the request is meant to commit on its own, send it in "
        + "a TransactionScope with Suppress.");

    private static bool IsIgnored(HttpRequestMessage request, Uri address) =>
        Array.Exists(IgnoredHeaders, name => request.Headers.NonValidated.Contains(name))
        || address.AbsolutePath.StartsWith("/opentelemetry.proto.", StringComparison.Ordinal)
        || Array.Exists(TelemetryPaths, path => address.AbsolutePath.EndsWith(path, StringComparison.Ordinal))
        || (request.Headers.NonValidated.TryGetValues("User-Agent", out var agent)
            && agent.ToString().Contains("OTel-OTLP-Exporter", StringComparison.OrdinalIgnoreCase));
}
