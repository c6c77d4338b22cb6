using System.Data.Common;

namespace Ccr.Resources.Xa;

// Waits for locks and for connections.
public sealed partial class MySqlDialect
{
    /// <summary>The limits of the server, of every user, and of this account.</summary>
    bool ISessionDialect.IsTooManyConnections(DbException error) =>
        DriverTraits.NumberOf(error) is 1040 or 1203 or 1226;

    async Task<ILockViews?> ISessionDialect.OpenLockViewsAsync(DriverPool pool)
    {
        DbConnection connection = await pool.OpenUnpooledAsync(default).ConfigureAwait(false);
        return new MySqlLockViews(connection, pool, IsMariaDb(connection));
    }
}
