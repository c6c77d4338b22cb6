using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <content>Waits for locks and for connections.</content>
public abstract partial class XaDialect
{
    /// <summary>The SQLSTATE that the server gives to the victim of a deadlock.</summary>
    internal virtual string DeadlockState => "40001";

    /// <summary>True if the server has rejected a connection only because it has too many.</summary>
    internal virtual bool IsTooManyConnections(DbException error) => false;

    /// <summary>Connects the deadlock detector. Null if the product's lock waits cannot be read.</summary>
    internal virtual Task<ILockViews?> OpenLockViewsAsync(DriverPool pool) => Task.FromResult<ILockViews?>(null);
}
