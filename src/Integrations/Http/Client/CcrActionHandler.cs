using System.Globalization;
using System.Net;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http;

/// <summary>
/// Sends requests of an HttpClient within the transaction that the calling code works for: the transaction is extended
/// to the service, which is a Server of some node, and the request carries the branch in the header ccr-action. Without
/// a transaction the request goes as it is.
/// </summary>
/// <param name="server">The service's name as a Server: "osaka.billing". The Location Server knows its node.</param>
public sealed class CcrActionHandler(string server) : DelegatingHandler
{
    private const int TextOctetsMax = 1_024;

    private const string GatewayAdvice =
        $"a gateway has replaced it, or has removed the header {ResponseMarks.Header}: let it pass, or set "
        + "CcrService:RequireResponseHeader=false at the service";

    /// <summary>True when the client's last handler is a <see cref="RequestAttempts.Counter"/>.</summary>
    internal bool CountsAttempts { get; set; }

    /// <inheritdoc cref="RequestAttempts.ServiceOf"/>
    internal Func<Uri?, string?>? ServiceOf { get; init; }

    /// <summary>True for a second handler, which passes on the attempts of the first one's request.</summary>
    private bool IsSecond { get; init; }

    /// <summary>A handler for the requests that the handlers between this one and it make themselves.</summary>
    internal CcrActionHandler Second() => new(server) { CountsAttempts = true, IsSecond = true };

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (request.Headers.Contains(ServiceRequest.GrpcHeader) || (IsSecond && RequestAttempts.IsOfCurrent(request))
            || ServiceRequest.Begin(server, OutsideRequests.IsRead(request)) is not { } underWay)
        {
            await CheckOutsideAsync(request).ConfigureAwait(false);
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }

        RequestAttempts? attempts = null;
        try
        {
            RequestContext context = await underWay.ContextAsync(cancellationToken).ConfigureAwait(false);
            attempts = new RequestAttempts(request, context.ToText(), underWay, CountsAttempts)
            {
                ServiceOf = ServiceOf,
            };
            attempts.Begin();
            (HttpResponseMessage response, Refusal? refused) = await underWay.WaitAsync(
                stop => AnswerAsync(request, attempts, stop), cancellationToken).ConfigureAwait(false);
            bool isKnown = attempts.IsKnownFrom(response);
            if (refused is not null || !isKnown || (int)response.StatusCode is 502 or 503 or 504)
            {
                await underWay.WaitForReasonAsync().ConfigureAwait(false);
            }

            if (refused is not null)
            {
                throw underWay.Refused(refused, isKnown);
            }

            bool isOverload = await underWay
                .IsOverloadAsync((int)response.StatusCode, response.Headers.Contains(ResponseMarks.Header))
                .ConfigureAwait(false);
            if (response.StatusCode is HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable
                or HttpStatusCode.GatewayTimeout)
            {
                underWay.Lost($"was answered with {(int)response.StatusCode}", isOverload);
            }
            else if (!isKnown)
            {
                underWay.Lost($"was answered with {(int)response.StatusCode}, and the service's own response is "
                    + $"missing ({attempts.RedirectAdvice ?? GatewayAdvice})", isOverload);
            }

            NoteStatus(underWay, response.StatusCode);
            underWay.Answered();
            if (response.StatusCode != HttpStatusCode.SwitchingProtocols && request.Method != HttpMethod.Connect)
            {
                response.Content = new WatchedContent(response.Content, underWay);
            }

            return response;
        }
        catch (Exception e)
        {
            if (attempts?.IsKnownWithoutResponse() == true)
            {
                underWay.Answered();
            }

            underWay.Lost($"got no response ({e.Message})", OverloadSigns.IsTimeout(e));
            throw;
        }
    }

    /// <summary>Nothing is sent in silence outside the action.</summary>
    /// <exception cref="NotSupportedException">The calling code works for an action.</exception>
    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (ServiceRequest.IsWithinAction)
        {
            throw new NotSupportedException(
                $"A synchronous request cannot join a transaction: use SendAsync. {ServiceRequest.OptOut}");
        }

        if (!OutsideRequests.IsRead(request))
        {
            EscapedWrites.Check(server);
        }

        return base.Send(request, cancellationToken);
    }

    private static void NoteStatus(ServiceRequest request, HttpStatusCode status)
    {
        if (status >= HttpStatusCode.InternalServerError)
        {
            request.Failed($"the status {(int)status}");
        }
        else if (status < HttpStatusCode.BadRequest)
        {
            request.Accepted();
        }
    }

    private ValueTask CheckOutsideAsync(HttpRequestMessage request) =>
        OutsideRequests.IsRead(request) ? default : EscapedWrites.CheckAsync(server);

    private async Task<(HttpResponseMessage Response, Refusal? Refused)> AnswerAsync(
        HttpRequestMessage request, RequestAttempts attempts, CancellationToken cancellation)
    {
        FirstTarget first = FirstTarget.Of(request);
        HttpResponseMessage response = await base.SendAsync(request, cancellation).ConfigureAwait(false);
        if (!CountsAttempts)
        {
            response = await attempts.FollowAsync(first, request, response, 0, InnerHandler!, cancellation)
                .ConfigureAwait(false);
            await attempts.ConfirmAsync(request, response, 0, InnerHandler!, cancellation).ConfigureAwait(false);
        }

        Refusal? refused = await RefusalOfAsync(response, cancellation).ConfigureAwait(false);
        return (response, refused is { Code: RefusalCode.NoSuchServer } && attempts.RedirectAdvice is { } advice
            ? refused with { Text = advice }
            : refused);
    }

    private async Task<Refusal?> RefusalOfAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        if (!response.Headers.TryGetValues(CcrActionMiddleware.RefusedHeader, out IEnumerable<string>? codes)
            || !int.TryParse(codes.FirstOrDefault(), NumberStyles.None, CultureInfo.InvariantCulture, out int code))
        {
            return null;
        }

        using (response)
        {
            Stream body = await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
            byte[] octets = new byte[TextOctetsMax]; // no more of it than that, whoever sent it
            int count = await body.ReadAtLeastAsync(octets, octets.Length, throwOnEndOfStream: false, cancellation)
                .ConfigureAwait(false);
            return EffectOutsideHeader.Read(response) ?? new Refusal((RefusalCode)code,
                count == 0 ? $"{server} rejected the request." : Encoding.UTF8.GetString(octets, 0, count));
        }
    }
}
