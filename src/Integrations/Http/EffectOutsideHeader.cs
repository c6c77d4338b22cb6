using System.Globalization;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>
/// The header that notifies a caller that a request made by its service may have taken effect outside the transaction.
/// The managers pass that reason on too, but the handler's own response can arrive first, and may look transient.
/// </summary>
internal static class EffectOutsideHeader
{
    private const string Name = "ccr-effect-outside";

    /// <summary>
    /// Turns a response into a refusal, which no release of a caller retries. The body may still be the handler's.
    /// </summary>
    public static void Write(HttpResponse response, Refusal why)
    {
        response.StatusCode = StatusCodes.Status409Conflict;
        response.Headers[CcrActionMiddleware.RefusedHeader] = ((int)why.Code).ToString(CultureInfo.InvariantCulture);
        response.Headers[Name] = Uri.EscapeDataString(why.Text);
    }

    public static Refusal? Read(HttpResponseMessage response) =>
        response.Headers.NonValidated.TryGetValues(Name, out var text)
            ? new Refusal(RefusalCode.EffectOutside, Uri.UnescapeDataString(text.ToString()))
            : null;
}
