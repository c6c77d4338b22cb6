using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>The header ccr-action of a request. Several middlewares read it, and only the first parses it.</summary>
internal sealed class ActionHeader(string text, RequestContext context)
{
    private readonly string _text = text;
    private readonly RequestContext _context = context;

    /// <summary>Null if the header is missing or invalid.</summary>
    public static RequestContext? ContextOf(HttpRequest request)
    {
        if ((string?)request.Headers[RequestContext.Header] is not { } text)
        {
            return null;
        }

        // The application's own middleware can have changed the header since.
        if (request.HttpContext.Features.Get<ActionHeader>() is { } parsed && parsed._text == text)
        {
            return parsed._context;
        }

        if (RequestContext.TryParse(text, out RequestContext? context))
        {
            request.HttpContext.Features.Set(new ActionHeader(text, context));
        }

        return context;
    }
}
