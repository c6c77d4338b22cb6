using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>Tells primaries from standbys and read-only replicas, which know less and may end nothing.</summary>
internal static class Primary
{
    /// <summary>
    /// Throws, with what to do, unless the connection leads to a server that takes changes. PostgreSQL ends all
    /// connections before a primary becomes a standby; MySQL and MariaDB may change it at any time.
    /// </summary>
    /// <param name="dialect">The server's kind.</param>
    /// <param name="connection">It is open, and no statement runs.</param>
    /// <param name="cancel">Ends the wait for an answer.</param>
    public static Task RequireAsync(XaDialect dialect, DbConnection connection, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(dialect);
        ArgumentNullException.ThrowIfNull(connection);
        return dialect.RequirePrimaryAsync(connection, cancel);
    }
}
