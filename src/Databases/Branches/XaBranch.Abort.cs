using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>Ends or watches the branch's session from another connection.</content>
internal sealed partial class XaBranch
{
    async Task ISessionBranch.AbortAsync(string why, LineLog? log)
    {
        EndedBecause = why;
        if (Local is not null || !BranchNote.TryParse(Note, out BranchNote note) || note.Backend == 0 || !IsConnected)
        {
            return;
        }

        try
        {
            if (await OpenOtherAsync(CancellationToken.None)
                .UseAsync(other => Where.Dialect.EndBackendAsync(other, note.Backend)).ConfigureAwait(false))
            {
                ConnectionWasEnded();
            }
            else
            {
                Connection.Statements.Cancel(); // a pooler hides the session's number
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            log?.Warn(
                $"A statement at {Database} could not be cancelled for a rollback; it runs to its end. {e.Message}");
        }
    }

    async Task<bool> ISessionBranch.IsStillPreparingAsync(CancellationToken cancellation)
    {
        try
        {
            return await OpenOtherAsync(cancellation).UseAsync(QueryAsync).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return false;
        }

        // A pooler for PostgreSQL hides the session's number, so the branch's name identifies the statement there.
        async Task<bool> QueryAsync(DbConnection other) => Where.Sessions.Pins
            ? await Sql.ScalarAsync(
                other,
                "SELECT true FROM pg_stat_activity WHERE state = 'active' AND pid <> pg_backend_pid() "
                + $"AND strpos(query, '{Where.Dialect.NativeName(Name)}') > 0",
                cancellation).ConfigureAwait(false) is true
            : await Where.Dialect.StateOfBackendAsync(other, ServerIds.Backend, cancellation).ConfigureAwait(false)
                == BackendState.InTransaction;
    }

    private ValueTask<DbConnection> OpenOtherAsync(CancellationToken cancellation) => Where.Pool.IsFull
        ? Where.Pool.Driver.OpenUnpooledAsync(cancellation)
        : Where.Source.OpenConnectionAsync(cancellation);
}
