using System.Net.Sockets;

namespace Ccr.Resources.Xa;

/// <summary>
/// Distinguishes a failed connect or login from a lost response. Drivers throw the same types for both.
/// </summary>
internal static class ConnectFailure
{
    private const string Key = "Ccr.ConnectFailure";

    /// <summary>Notes that the exception came from opening a connection.</summary>
    public static void Mark(Exception exception) => exception.Data[Key] = true;

    public static bool Is(Exception? exception) => exception is not null
        && (exception.Data.Contains(Key)
            || (exception as SocketException)?.SocketErrorCode
                is SocketError.ConnectionRefused or SocketError.HostNotFound
            || Is(exception.InnerException));

    /// <summary>The driver's message, and the socket's where the driver leaves the reason out.</summary>
    public static string TextOf(string product, Exception exception) =>
        $"Cannot connect to {product}: {exception.Message}"
        + (exception.GetBaseException() is SocketException socket && socket != exception ? $" ({socket.Message})" : "");
}
