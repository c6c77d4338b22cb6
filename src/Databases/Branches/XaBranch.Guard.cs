using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <content>Rejects SQL of the application that the database's <see cref="IBranchGuard"/> objects to.</content>
internal sealed partial class XaBranch
{
    /// <summary>Called just before a command or batch of the application, with exclusive use of the session.</summary>
    internal async ValueTask<bool> GuardAsync(object? statement, CancellationToken cancellation)
    {
        // The server rejects the writes of a read-only branch, and the driver explains a closed connection.
        if (Where.Sessions.Guard is not { } guard || IsReadOnly || !IsConnected)
        {
            return true;
        }

        string? sql = statement switch
        {
            DbCommand { CommandType: CommandType.Text } command => command.CommandText,
            DbBatch batch => string.Join(
                "\n;",
                batch.BatchCommands.Where(one => one.CommandType == CommandType.Text).Select(one => one.CommandText)),
            _ => null,
        };
        return sql is not null && await guard.CheckAsync(Inner, sql, cancellation).ConfigureAwait(false) is { } why
            ? throw Reject(why)
            : true;
    }
}
