using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar;

/// <summary>The sidecar's log events. None has a token.</summary>
internal static partial class SidecarLog
{
    /// <summary>The sidecar has started.</summary>
    [LoggerMessage(2000, LogLevel.Information,
        "The sidecar is ready. Its control socket is {Socket}, and drivers connect to 127.0.0.1:{Port}.")]
    public static partial void SidecarReady(ILogger logger, string socket, int port);

    /// <summary>The sidecar closed a connection after an unexpected error.</summary>
    /// <remarks>Report the error.</remarks>
    [LoggerMessage(2001, LogLevel.Error, "A connection at {Address} has failed.")]
    public static partial void SidecarConnectionFailed(ILogger logger, Exception error, string address);
}
