using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <content>Rejects SQL of the application that the database's <see cref="IBranchGuard"/> objects to.</content>
internal sealed partial class XaBranch
{
    /// <summary>Called just before a command or batch of the application, with exclusive use of the session.</summary>
    internal async ValueTask<bool> GuardAsync(SqlScript sql, CancellationToken cancellation)
    {
        // The server rejects the writes of a read-only branch, and the driver explains a closed connection.
        if (Where.Sessions.Guard is not { } guard || IsReadOnly || !IsConnected)
        {
            return true;
        }

        return await guard.CheckAsync(Inner, sql, cancellation).ConfigureAwait(false) is { } why
            ? throw Reject(why)
            : true;
    }
}
