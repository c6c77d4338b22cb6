using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// Sees the disposal of a context that has no pool. EF Core's event for it is the last moment at which the context can
/// be used, and no interceptor gets that event.
/// </summary>
internal sealed class DisposalListener(IDbContextLogger application, ContextRuns context) : IDbContextLogger
{
    public bool ShouldLog(EventId eventId, LogLevel logLevel) =>
        (eventId == CoreEventId.ContextDisposed && context.IsInWork) || application.ShouldLog(eventId, logLevel);

    public void Log(EventData eventData)
    {
        if (eventData.EventId == CoreEventId.ContextDisposed)
        {
            context.Dispose();
        }

        if (eventData.EventId != CoreEventId.ContextDisposed
            || application.ShouldLog(eventData.EventId, eventData.LogLevel))
        {
            application.Log(eventData);
        }
    }
}
