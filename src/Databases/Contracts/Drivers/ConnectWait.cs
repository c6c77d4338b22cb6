using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Opens a connection, and returns as soon as the token is cancelled. Npgsql ignores the token while it waits for the
/// response to its request for TLS, so a server that hangs would hold the caller for the driver's whole timeout.
/// </summary>
internal static class ConnectWait
{
    /// <summary>
    /// Opens the connection. On failure, it disposes of the connection once the driver has given up too.
    /// </summary>
    public static async Task<DbConnection> OpenAsync(DbConnection connection, CancellationToken cancel)
    {
        Task opening = Task.CompletedTask;
        try
        {
            opening = connection.OpenAsync(cancel);
            await opening.WaitAsync(cancel).ConfigureAwait(false);
            return connection;
        }
        catch
        {
            Task closing = CloseAsync(connection, opening);
            await (opening.IsCompleted ? closing : Task.CompletedTask).ConfigureAwait(false);
            throw;
        }
    }

    private static async Task CloseAsync(DbConnection connection, Task opening)
    {
        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await connection.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
