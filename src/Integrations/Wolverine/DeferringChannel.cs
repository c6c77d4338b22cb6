using Wolverine;
using Wolverine.Runtime;
using Wolverine.Transports;

namespace Ccr.Messaging;

/// <summary>
/// Replaces a message's channel while its handler runs, to defer rescheduling. Wolverine reschedules a message on a
/// separate connection, which would wait for the inbox row that the handler's transaction has locked.
/// </summary>
internal sealed class DeferringChannel(MessageContext context, IChannelCallback inner)
    : IChannelCallback, ISupportNativeScheduling, IDisposable
{
    /// <summary>The time for which the handler has rescheduled its message, or null.</summary>
    public DateTimeOffset? Requested { get; private set; }

    public IHandlerPipeline? Pipeline => inner.Pipeline;

    /// <summary>Replaces the context's channel. Returns null if the context has no channel.</summary>
    public static DeferringChannel? Install(MessageContext context)
    {
        if (WolverinePrivateApi.ChannelOf(context) is not { } inner)
        {
            return null;
        }

        DeferringChannel channel = new(context, inner);
        WolverinePrivateApi.SetChannel(context, channel);
        return channel;
    }

    public Task MoveToScheduledUntilAsync(Envelope envelope, DateTimeOffset time)
    {
        Requested = time;
        return Task.CompletedTask;
    }

    public ValueTask CompleteAsync(Envelope envelope) => inner.CompleteAsync(envelope);

    public ValueTask DeferAsync(Envelope envelope) => inner.DeferAsync(envelope);

    public Task<bool> TryRequeueAsync(Envelope envelope) => inner.TryRequeueAsync(envelope);

    public void Dispose() => WolverinePrivateApi.SetChannel(context, inner);
}
