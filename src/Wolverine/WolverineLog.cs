using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>What the developer is told about Wolverine's features.</summary>
internal static partial class WolverineLog
{
    [LoggerMessage(1620, LogLevel.Warning, "The handler {Handler} gets no Ccr transaction, because of {Feature}.")]
    public static partial void HandlerHasOwnTransaction(ILogger logger, string handler, string feature);

    [LoggerMessage(1621, LogLevel.Warning, "The handler {Handler} uses {Feature}. {Limit}")]
    public static partial void FeatureIsLimited(ILogger logger, string handler, string feature, string limit);

    [LoggerMessage(1622, LogLevel.Warning, "{Text}")]
    public static partial void WolverineHasChanged(ILogger logger, string text);
}
