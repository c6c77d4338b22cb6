using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>The log events about Wolverine's features.</summary>
internal static partial class WolverineLog
{
    /// <summary>A Wolverine handler uses a feature that Ccr's transaction does not cover.</summary>
    /// <remarks>Read the message.</remarks>
    [LoggerMessage(1621, LogLevel.Warning, "The handler {Handler} uses {Feature}. {Limit}")]
    public static partial void FeatureIsLimited(ILogger logger, string handler, string feature, string limit);

    /// <summary>Wolverine lacks a private member that Ccr uses.</summary>
    /// <remarks>Update Ccr. Do not use the named feature meanwhile.</remarks>
    [LoggerMessage(1622, LogLevel.Warning, "{Text}")]
    public static partial void WolverineHasChanged(ILogger logger, string text);
}
