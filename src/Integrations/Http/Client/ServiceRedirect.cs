using System.Net;
using Ccr.Client;

namespace Ccr.Http;

/// <summary>What becomes of a request that has ended at another application than its service.</summary>
internal enum RedirectStep
{
    /// <summary>The response of a server without Ccr to a read counts, as for a direct request.</summary>
    Accept,

    /// <summary>Another service has rejected the read, which is sent again as a request to that service.</summary>
    Resend,

    /// <summary>The transaction rolls back. A write is not resent, because hedging could repeat it.</summary>
    Fail,
}

/// <summary>Where an attempt was sent. .NET follows a redirect below all handlers, and changes the message.</summary>
internal readonly record struct FirstTarget(Uri? Address, string? Authorization)
{
    public static FirstTarget Of(HttpRequestMessage request) => new(
        request.RequestUri,
        request.Headers.NonValidated.TryGetValues("Authorization", out var value) ? value.ToString() : null);
}

/// <summary>A redirect that the service has confirmed, and the value of its header ccr-response.</summary>
internal sealed record ServiceRedirect(Uri From, Uri To, string Mark)
{
    /// <summary>The next step for a response without the service's mark.</summary>
    /// <param name="sent">The message after the redirect.</param>
    /// <param name="response">The response to it.</param>
    /// <param name="isService">True if AddService names the new address.</param>
    public RedirectStep StepFor(HttpRequestMessage sent, HttpResponseMessage response, bool isService)
    {
        if (!OutsideRequests.IsRead(sent) || sent.Content is not null)
        {
            return RedirectStep.Fail;
        }

        if (response.Headers.Contains(CcrActionMiddleware.RefusedHeader))
        {
            return isService && response.StatusCode == HttpStatusCode.MisdirectedRequest
                ? RedirectStep.Resend
                : RedirectStep.Fail;
        }

        // At a service's address, an unmarked response can come from a replica without ServeAs.
        return isService || OutsideRequests.DestinationOf(sent.RequestUri!) == OutsideRequests.DestinationOf(From)
            ? RedirectStep.Fail
            : RedirectStep.Accept;
    }
}
