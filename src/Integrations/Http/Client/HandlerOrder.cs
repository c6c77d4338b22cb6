using Microsoft.Extensions.Http;

namespace Ccr.Http;

/// <summary>
/// Puts <see cref="CcrActionHandler"/> first among the handlers of a client, in whatever order they were added. All
/// attempts of a retry or hedging handler then carry one request number, and the service executes them once.
/// </summary>
internal sealed class HandlerOrder : IHttpMessageHandlerBuilderFilter
{
    /// <summary>Reorders the handlers. Returns false if the client has no <see cref="CcrActionHandler"/>.</summary>
    public static bool TryArrange(IList<DelegatingHandler> handlers)
    {
        // The last such handler counts, so a client's own handler replaces the one from the client defaults.
        CcrActionHandler[] ours = [.. handlers.OfType<CcrActionHandler>()];
        if (ours is not [.., var last])
        {
            return false;
        }

        if (ours is [{ CountsAttempts: true } first, ..] && handlers[0] == first)
        {
            return true; // another filter has arranged them
        }

        // A handler that was added earlier may send requests of its own. A second Ccr handler stays at the old
        // position, so that those requests still join the action.
        if (handlers.IndexOf(last) is > 0 and int position)
        {
            handlers.Insert(position, last.Second());
        }

        Array.ForEach(ours, handler => handlers.Remove(handler));
        last.CountsAttempts = true;
        Surround(handlers, last);
        return true;
    }

    /// <summary>Adds the given handler before all others, and the attempt counter after them.</summary>
    public static void Surround(IList<DelegatingHandler> handlers, DelegatingHandler first)
    {
        foreach (RequestAttempts.Counter earlier in handlers.OfType<RequestAttempts.Counter>().ToArray())
        {
            handlers.Remove(earlier);
        }

        handlers.Insert(0, first);
        handlers.Add(new RequestAttempts.Counter());
    }

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        TryArrange(builder.AdditionalHandlers);
    };
}
