using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http;

/// <summary>
/// Tracks the attempts that retry and hedging handlers make of one request. The response that reaches the caller may be
/// that of any attempt, and another attempt may have done the work.
/// </summary>
/// <param name="request">The request as the caller sent it.</param>
/// <param name="context">The value of the request's header ccr-action.</param>
/// <param name="call">The request's state in its transaction.</param>
/// <param name="areCounted">True if each attempt passes through a <see cref="Counter"/>.</param>
internal sealed class RequestAttempts(HttpRequestMessage request, string context, ServiceRequest call, bool areCounted)
{
    private static readonly AsyncLocal<RequestAttempts?> Current = new();

    private readonly HttpMethod _method = request.Method;
    private readonly string? _target = TargetOf(request);
    private readonly Lock _lock = new();
    private int _sent;
    private int _provisional;
    private int _final;
    private bool _hasSucceeded;
    private bool _hasEnded;
    private volatile Refusal? _effectOutside;
    private volatile HttpStatusCode _confirmedStatus;
    private volatile ServiceRedirect? _redirect;

    /// <summary>Finds the service of an address. Null for a client with AddCcrActions.</summary>
    public Func<Uri?, string?>? ServiceOf { get; init; }

    /// <summary>What to change, if the service has sent a redirect that the transaction cannot follow.</summary>
    public string? RedirectAdvice { get; private set; }

    /// <summary>True when the message is an attempt of the request that the calling async method sends.</summary>
    public static bool IsOfCurrent(HttpRequestMessage message) => Current.Value?.IsAttempt(message) == true;

    /// <summary>
    /// Makes this instance current, so that it counts the attempts that the calling async method causes.
    /// </summary>
    public void Begin()
    {
        SetHeaders(request, attempt: null);
        CacheBypass.Apply(request);
        Current.Value = this;
    }

    /// <summary>
    /// Returns the response that counts for an attempt. If the service has redirected the attempt to another
    /// application, the response gets the mark of that redirect.
    /// </summary>
    public async Task<HttpResponseMessage> FollowAsync(
        FirstTarget first, HttpRequestMessage sent, HttpResponseMessage response, int attempt,
        HttpMessageHandler handler, CancellationToken cancellation)
    {
        if (!call.ServiceMarks || response.Headers.Contains(ResponseMarks.Header))
        {
            return response;
        }

        // A retry handler sends the changed message, so its attempt goes straight to the redirect's address.
        if (_redirect is not { } redirect || redirect.To != first.Address)
        {
            if (sent.RequestUri == first.Address || ResponseMarks.ValueOf(await ResponseQuery
                .FindRedirectAsync(sent, first, context, attempt, handler, cancellation).ConfigureAwait(false))
                is not { } mark)
            {
                return response;
            }

            _redirect = redirect = new ServiceRedirect(first.Address!, sent.RequestUri!, mark);
        }

        string? service = ServiceOf?.Invoke(sent.RequestUri);
        RedirectStep step = redirect.StepFor(sent, response, service is not null);
        if (step == RedirectStep.Fail)
        {
            RedirectAdvice = $"{call.Server} has redirected the request to "
                + $"{OutsideRequests.DestinationOf(sent.RequestUri!)}, and HttpClient has sent it there. Check that "
                + "server's data too. A transaction accepts that only for a read, at a server without Ccr or at an "
                + "address of AddService. Set AllowAutoRedirect to false in the client's handler, and send the second "
                + "request yourself.";
            return response;
        }

        if (step == RedirectStep.Resend)
        {
            response.Dispose();
            response = await ResendAsync(sent, service!, handler, cancellation).ConfigureAwait(false);
            response.Headers.Remove(ResponseMarks.Header);
        }

        response.Headers.Add(ResponseMarks.Header, redirect.Mark);
        return response;
    }

    /// <summary>
    /// Queries the service about a response whose mark a gateway may have removed. A success that stays unconfirmed
    /// ends all retries, even if a hedging handler then discards that response.
    /// </summary>
    public async Task ConfirmAsync(
        HttpRequestMessage sent, HttpResponseMessage response, int attempt, HttpMessageHandler handler,
        CancellationToken cancellation)
    {
        if (EffectOutsideHeader.Read(response) is { } below)
        {
            call.ForbidRetry(_effectOutside = below);
        }

        if (response.Headers.NonValidated.TryGetValues(OutsideEffect.Header, out var effect))
        {
            call.Effect.NoteHeader(effect.ToString());
        }

        if (response.Headers.NonValidated.TryGetValues(OverloadSigns.Header, out var overloaded))
        {
            call.ReadOverload(overloaded.ToString());
        }

        if (!call.ServiceMarks || response.Headers.Contains(ResponseMarks.Header)
            || response.Headers.Contains(CcrActionMiddleware.RefusedHeader)
            || ResponseMarks.KindOfUnmarked((int)response.StatusCode) == ResponseKind.Unknown)
        {
            return;
        }

        try
        {
            await ResponseQuery.RestoreMarkAsync(sent, response, context, attempt, handler, cancellation)
                .ConfigureAwait(false);
        }
        finally
        {
            // A final status holds for every attempt, also for one whose query a hedging handler has cancelled.
            if (KindOf(response) == ResponseKind.Final)
            {
                _confirmedStatus = response.StatusCode;
            }
            else if (response.IsSuccessStatusCode && KindOf(response) == ResponseKind.Unknown
                && response.StatusCode != _confirmedStatus)
            {
                _effectOutside = call.SucceededOutside(
                    $"{(int)response.StatusCode}",
                    RedirectAdvice ?? "Every replica of the service needs ServeAs, and gateways must pass on the "
                    + $"headers {RequestContext.Header} and {ResponseMarks.Header}.");
            }
        }
    }

    /// <summary>Ends the request. True when the caller, given this response, knows what the service did.</summary>
    public bool IsKnownFrom(HttpResponseMessage response)
    {
        lock (_lock)
        {
            _hasEnded = true;
            return KindOf(response) switch
            {
                ResponseKind.Final => true,
                ResponseKind.Provisional => _provisional == _sent,
                // One of the caller's own handlers has produced the response, from its cache or as a substitute.
                _ => areCounted && _provisional + _final == _sent,
            };
        }
    }

    /// <summary>
    /// Ends a request that has failed with an exception. Returns true if the service's result is still known: no
    /// attempt was sent, or the service responded to each attempt with an error.
    /// </summary>
    public bool IsKnownWithoutResponse()
    {
        lock (_lock)
        {
            _hasEnded = true;
            return areCounted && _provisional + _final == _sent && !_hasSucceeded;
        }
    }

    /// <summary>Sends a read to a second service. Its handler knows no addresses, so this cannot loop.</summary>
    private static async Task<HttpResponseMessage> ResendAsync(
        HttpRequestMessage sent, string service, HttpMessageHandler handler, CancellationToken cancellation)
    {
        HttpRequestMessage copy = new(sent.Method, sent.RequestUri)
        {
            Version = sent.Version,
            VersionPolicy = sent.VersionPolicy,
        };
        foreach ((string name, HeaderStringValues values) in sent.Headers.NonValidated)
        {
            copy.Headers.TryAddWithoutValidation(name, values);
        }

        using HttpMessageInvoker second = new(
            new CcrActionHandler(service) { InnerHandler = handler }, disposeHandler: false);
        return await second.SendAsync(copy, cancellation).ConfigureAwait(false);
    }

    private static string? TargetOf(HttpRequestMessage message) =>
        message.RequestUri is { IsAbsoluteUri: true } uri ? uri.PathAndQuery : null;

    private ResponseKind KindOf(HttpResponseMessage response)
    {
        int status = (int)response.StatusCode;
        if (call.ServiceMarks)
        {
            return ResponseMarks.KindOf(response.Headers.TryGetValues(ResponseMarks.Header, out var values)
                ? values.FirstOrDefault()
                : null);
        }

        return !response.Headers.Contains(CcrActionMiddleware.RefusedHeader) ? ResponseMarks.KindOfUnmarked(status)
            : status is 421 or 503 ? ResponseKind.Unknown // from another service, or one that is only starting
            : ResponseKind.Final;
    }

    /// <summary>
    /// True if the message is an attempt of this request. A handler may retry with a new message that lacks the
    /// headers.
    /// </summary>
    private bool IsAttempt(HttpRequestMessage message) =>
        message.Headers.NonValidated.TryGetValues(RequestContext.Header, out var values)
            ? values.ToString() == context
            : message.Method == _method && TargetOf(message) == _target;

    private void SetHeaders(HttpRequestMessage message, int? attempt)
    {
        message.Headers.Remove(RequestContext.Header);
        message.Headers.Remove(ResponseMarks.AttemptHeader);
        message.Headers.Remove(OutsideEffect.AcceptedHeader);
        message.Headers.Add(RequestContext.Header, context);
        _ = call.Effect.IsAccepted && message.Headers.TryAddWithoutValidation(OutsideEffect.AcceptedHeader, "1");
        if (attempt is { } number)
        {
            message.Headers.Add(ResponseMarks.AttemptHeader, number.ToString(CultureInfo.InvariantCulture));
        }
    }

    private int Next()
    {
        if (_effectOutside is { } why)
        {
            throw new CcrRefusedException(why);
        }

        lock (_lock)
        {
            return _hasEnded
                ? throw new InvalidOperationException(
                    "This request was not sent, because its caller already has a result for it.")
                : ++_sent;
        }
    }

    private void Count(HttpResponseMessage response)
    {
        ResponseKind kind = KindOf(response);
        lock (_lock)
        {
            _provisional += kind == ResponseKind.Provisional ? 1 : 0;
            _final += kind == ResponseKind.Final ? 1 : 0;
            _hasSucceeded |= response.IsSuccessStatusCode;
        }
    }

    /// <summary>The last handler of a client, which sees each attempt.</summary>
    internal sealed class Counter : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Current.Value is { } attempts && attempts.IsAttempt(request)
                ? CountAsync(attempts, request, cancellationToken)
                : base.SendAsync(request, cancellationToken);

        private async Task<HttpResponseMessage> CountAsync(
            RequestAttempts attempts, HttpRequestMessage request, CancellationToken cancellation)
        {
            int attempt = attempts.Next();
            attempts.SetHeaders(request, attempt);
            FirstTarget first = FirstTarget.Of(request);
            HttpResponseMessage response = await base.SendAsync(request, cancellation).ConfigureAwait(false);
            response = await attempts.FollowAsync(first, request, response, attempt, InnerHandler!, cancellation)
                .ConfigureAwait(false);
            await attempts.ConfirmAsync(request, response, attempt, InnerHandler!, cancellation).ConfigureAwait(false);
            attempts.Count(response);
            return response;
        }
    }
}
