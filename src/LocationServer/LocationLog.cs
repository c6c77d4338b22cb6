using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.LocationServer;

/// <summary>The log events of the Location Server, 1300 to 1399.</summary>
internal static partial class LocationLog
{
    /// <summary>The Location Server is running.</summary>
    [LoggerMessage(1300, LogLevel.Information, "The Location Server of {Node} listens on {Address}.")]
    public static partial void LocationStarted(this ILogger logger, string node, string? address);

    /// <summary>A connection failed or was rejected, or a certificate expires soon.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(1301, LogLevel.Warning, "{Line}")]
    public static partial void LocationListener(this ILogger logger, string? line);

    /// <summary>Another Location Server sent an invalid message.</summary>
    /// <remarks>Run <c>ccrctl status</c>, for its version.</remarks>
    [LoggerMessage(1302, LogLevel.Warning, "The Location Server of {Node} at {Address} breaks the protocol: {Wrong}")]
    public static partial void LocationPeerBroken(this ILogger logger, NodeName node, string? address, string? wrong);

    /// <summary>A connection to another Location Server has ended.</summary>
    [LoggerMessage(1303, LogLevel.Debug, "The connection to the Location Server of {Node} ended: {Reason}")]
    public static partial void LocationPeerClosed(this ILogger logger, NodeName node, string? reason);

    /// <summary>Another Location Server cannot be reached.</summary>
    [LoggerMessage(1304, LogLevel.Debug, "The Location Server of {Node} at {Address} is unreachable: {Why}")]
    public static partial void LocationPeerUnreachable(
        this ILogger logger, NodeName node, string? address, string? why);

    /// <summary>A user lacks a permission.</summary>
    /// <remarks>Check the setting that it names. Do not open the socket to everybody.</remarks>
    [LoggerMessage(1305, LogLevel.Warning, "{Line}")]
    public static partial void LocationRequestDenied(this ILogger logger, string? line);

    /// <summary>A Server's registration was rejected.</summary>
    /// <remarks>Run <c>ccrctl locate NAME</c>.</remarks>
    [LoggerMessage(1306, LogLevel.Warning, "A registration was rejected: {Why}")]
    public static partial void RegistrationRejected(this ILogger logger, string? why);

    /// <summary>A Server has registered its address.</summary>
    [LoggerMessage(
        1307, LogLevel.Debug,
        "Server {Server} ({Kind}, incarnation {Incarnation}) is registered for {LeaseMs} ms.")]
    public static partial void PlaceRegistered(
        this ILogger logger, string? server, string? kind, long incarnation, long leaseMs);

    /// <summary>Lookups do not reach all peers.</summary>
    /// <remarks>Run <c>ccrctl peer retire</c> for former nodes.</remarks>
    [LoggerMessage(
        1308, LogLevel.Warning,
        "{Count} peers are announced; lookups query the first {Most} of them, by name.")]
    public static partial void TooManyPeers(this ILogger logger, int count, int most);

    /// <summary>The Location Server has connected to its manager.</summary>
    [LoggerMessage(1309, LogLevel.Debug, "The session with the CCR Manager of {Node} is open.")]
    public static partial void LocationSessionOpened(this ILogger logger, NodeName node);

    /// <summary>The Location Server has lost its manager.</summary>
    [LoggerMessage(1310, LogLevel.Debug, "The session with the CCR Manager of {Node} ended: {Why}")]
    public static partial void LocationSessionEnded(this ILogger logger, NodeName node, string? why);

    /// <summary>The Location Server is stopping.</summary>
    [LoggerMessage(
        1311, LogLevel.Debug,
        "The session with the CCR Manager has ended for good: the Location Server stops.")]
    public static partial void LocationStopping(this ILogger logger);

    /// <summary>The manager sent an invalid message.</summary>
    /// <remarks>Compare the versions of both.</remarks>
    [LoggerMessage(1312, LogLevel.Warning, "The session with the CCR Manager of {Node} is ended: {Wrong}")]
    public static partial void LocationSessionBroken(this ILogger logger, NodeName node, string? wrong);

    /// <summary>The manager has rejected the Location Server.</summary>
    /// <remarks>Check its user and the setting <c>Access</c>. Do not open the socket to everybody.</remarks>
    [LoggerMessage(1313, LogLevel.Warning, "The CCR Manager rejected the request: {Why}")]
    public static partial void LocationSessionRejected(this ILogger logger, string? why);

    /// <summary>A client sent an invalid message.</summary>
    /// <remarks>Find the program that it names.</remarks>
    [LoggerMessage(1314, LogLevel.Warning, "{Who} breaks the protocol: {Wrong}")]
    public static partial void LocationClientBroken(this ILogger logger, string? who, string? wrong);

    /// <summary>A client has disconnected.</summary>
    [LoggerMessage(1315, LogLevel.Debug, "{Who} is gone: {Reason}")]
    public static partial void LocationClientClosed(this ILogger logger, string? who, string? reason);

    /// <summary>The list of the node's recent Servers cannot be read or written.</summary>
    /// <remarks>Check the disk and the file's owner.</remarks>
    [LoggerMessage(
        1316, LogLevel.Warning,
        "'{Path}' cannot be used, so a Server that starts late can be reported as unknown. {Why}")]
    public static partial void RecentServersUnusable(this ILogger logger, string path, string why);
}
