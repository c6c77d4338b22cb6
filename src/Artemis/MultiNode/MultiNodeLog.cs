using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>The log events of a group on several nodes, 400 to 499. An id never changes its meaning.</summary>
internal static partial class MultiNodeLog
{
    // CheckpointServer.IsUrgent recognizes errors by these prefixes, for callers that have only a Log delegate.
    internal const string StopsWithPart = "The group stops with its part";
    internal const string WaitsForPart = "The restart waits for the part";

    /// <summary>A group on several nodes has stopped with one of its parts.</summary>
    /// <remarks>Run <c>ccrctl artemis restart</c> on each node. Do not start one part from scratch.</remarks>
    [LoggerMessage(400, LogLevel.Error, "{Reason}")]
    internal static partial void GroupHalted(this ILogger logger, string reason);

    /// <summary>A restart waits for another node.</summary>
    /// <remarks>Run <c>ccrctl artemis restart</c> there. Do not remove that part.</remarks>
    [LoggerMessage(
        401, LogLevel.Error,
        WaitsForPart + " on {Node}: run 'ccrctl artemis restart {Group}' there.{Alternative}")]
    internal static partial void RestartWaitsForPart(
        this ILogger logger, string node, string group, string alternative);

    /// <summary>A node has joined the group.</summary>
    [LoggerMessage(402, LogLevel.Information, "{Node} has joined as {Address}.")]
    internal static partial void PartJoined(this ILogger logger, string node, string address);

    /// <summary>A part has ended.</summary>
    [LoggerMessage(403, LogLevel.Information, "The part on {Node} has ended.")]
    internal static partial void PartEnded(this ILogger logger, string node);

    /// <summary>A part cannot reach the group's home.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c> at the home.</remarks>
    [LoggerMessage(404, LogLevel.Warning, "The group's home is unreachable: {Reason}")]
    internal static partial void HomeUnreachable(this ILogger logger, string reason);

    /// <summary>A part that was taken over reports something.</summary>
    [LoggerMessage(405, LogLevel.Information, "The part at {Address}: {Message}")]
    internal static partial void AdoptedPartMessage(this ILogger logger, string address, string message);

    /// <summary>A part that was taken over has failed.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>. Do not start a second copy of it.</remarks>
    [LoggerMessage(406, LogLevel.Warning, "{Reason}")]
    internal static partial void AdoptedPartFailed(this ILogger logger, string reason);
}
