using System.Data.Common;

namespace Ccr.Resources.Xa;

// Waits for locks and for connections.
public sealed partial class PostgreSqlDialect
{
    string ISessionDialect.DeadlockState => "40P01";

    /// <summary>PgBouncer has one SQLSTATE for all its errors.</summary>
    bool ISessionDialect.IsTooManyConnections(DbException error) => error.SqlState == "53300"
        || (error.SqlState == "08P01" && error.Data["MessageText"] is "no more connections allowed (max_client_conn)");

    async Task<ILockViews?> ISessionDialect.OpenLockViewsAsync(DriverPool pool) =>
        new PostgreSqlLockViews(await pool.OpenUnpooledAsync(default).ConfigureAwait(false));
}
