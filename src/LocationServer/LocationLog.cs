using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.LocationServer;

/// <summary>The log events of the Location Server, 1300 to 1399.</summary>
internal static partial class LocationLog
{
    [LoggerMessage(1300, LogLevel.Information, "The Location Server of {Node} listens on {Address}.")]
    public static partial void LocationStarted(this ILogger logger, string node, string? address);

    [LoggerMessage(1301, LogLevel.Warning, "{Line}")]
    public static partial void LocationListener(this ILogger logger, string? line);

    [LoggerMessage(1302, LogLevel.Warning, "The Location Server of {Node} at {Address} breaks the protocol: {Wrong}")]
    public static partial void LocationPeerBroken(this ILogger logger, NodeName node, string? address, string? wrong);

    [LoggerMessage(1303, LogLevel.Debug, "The connection to the Location Server of {Node} ended: {Reason}")]
    public static partial void LocationPeerClosed(this ILogger logger, NodeName node, string? reason);

    [LoggerMessage(1304, LogLevel.Debug, "The Location Server of {Node} at {Address} is unreachable: {Why}")]
    public static partial void LocationPeerUnreachable(
        this ILogger logger, NodeName node, string? address, string? why);

    [LoggerMessage(1305, LogLevel.Warning, "{Line}")]
    public static partial void LocationRequestDenied(this ILogger logger, string? line);

    [LoggerMessage(1306, LogLevel.Warning, "A registration was rejected: {Why}")]
    public static partial void RegistrationRejected(this ILogger logger, string? why);

    [LoggerMessage(
        1307, LogLevel.Debug,
        "Server {Server} ({Kind}, incarnation {Incarnation}) is registered for {LeaseMs} ms.")]
    public static partial void PlaceRegistered(
        this ILogger logger, string? server, string? kind, long incarnation, long leaseMs);

    [LoggerMessage(
        1308, LogLevel.Warning,
        "{Count} peers are announced; lookups query the first {Most} of them, by name.")]
    public static partial void TooManyPeers(this ILogger logger, int count, int most);

    [LoggerMessage(1309, LogLevel.Debug, "The session with the CCR Manager of {Node} is open.")]
    public static partial void LocationSessionOpened(this ILogger logger, NodeName node);

    [LoggerMessage(1310, LogLevel.Debug, "The session with the CCR Manager of {Node} ended: {Why}")]
    public static partial void LocationSessionEnded(this ILogger logger, NodeName node, string? why);

    [LoggerMessage(
        1311, LogLevel.Debug,
        "The session with the CCR Manager has ended for good: the Location Server stops.")]
    public static partial void LocationStopping(this ILogger logger);

    [LoggerMessage(1312, LogLevel.Warning, "The session with the CCR Manager of {Node} is ended: {Wrong}")]
    public static partial void LocationSessionBroken(this ILogger logger, NodeName node, string? wrong);

    [LoggerMessage(1313, LogLevel.Warning, "The CCR Manager rejected the request: {Why}")]
    public static partial void LocationSessionRejected(this ILogger logger, string? why);

    [LoggerMessage(1314, LogLevel.Warning, "{Who} breaks the protocol: {Wrong}")]
    public static partial void LocationClientBroken(this ILogger logger, string? who, string? wrong);

    [LoggerMessage(1315, LogLevel.Debug, "{Who} is gone: {Reason}")]
    public static partial void LocationClientClosed(this ILogger logger, string? who, string? reason);
}
