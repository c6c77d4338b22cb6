using System.Data.Common;

namespace Ccr.Resources.Xa;

// Waits for locks and for connections.
public sealed partial class PostgreSqlDialect
{
    internal override string DeadlockState => "40P01";

    internal override bool IsTooManyConnections(DbException error) => error.SqlState == "53300";

    internal override async Task<ILockViews?> OpenLockViewsAsync(DriverPool pool) =>
        new PostgreSqlLockViews(await pool.OpenUnpooledAsync(default).ConfigureAwait(false));
}
