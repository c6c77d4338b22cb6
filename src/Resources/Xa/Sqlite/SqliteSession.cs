using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// A commit hook turns every commit but Ccr's into a rollback. That covers the application's own COMMIT, and the
/// statements that follow a rollback within one command.
/// </summary>
internal sealed class SqliteSession(
    DecisionDialect dialect, DbConnection connection, DbTransaction transaction, bool isReadOnly)
    : LocalSession(dialect, connection, transaction)
{
    private readonly SqliteDriver _driver = SqliteDriver.Of(connection);
    private volatile bool _mayCommit, _isInterrupted;

    public override LocalState Ended => LocalState.RolledBack;

    private bool IsOpen => Connection.State == ConnectionState.Open && Transaction.Connection is not null
        && _driver.IsInTransaction(Connection);

    public override async ValueTask StartAsync(CancellationToken cancel)
    {
        // If the application closes the driver's connection, the hooks stay with the pooled handle.
        Connection.StateChange += (_, _) => _mayCommit = true;
        _driver.SetHooks(Connection, MayCommit, mayContinue: () => !_isInterrupted || _mayCommit);
        if (isReadOnly)
        {
            await ExecuteAsync("PRAGMA query_only = 1", blocks: true, cancel).ConfigureAwait(false);
        }
    }

    public override ValueTask<LocalState> CheckAsync(bool isInDoubt, bool blocks, CancellationToken cancel) =>
        new(IsOpen ? LocalState.Active : Ended);

    /// <summary>Unlike sqlite3_interrupt, the flag also stops a statement that is only about to start.</summary>
    public override void Interrupt() => _isInterrupted = true;

    public override Task CommitAsync()
    {
        _mayCommit = true;
        return base.CommitAsync();
    }

    /// <summary>A busy database or a deferred foreign key leaves the transaction open.</summary>
    public override bool IsRefusal(Exception error) => IsOpen;

    public override async ValueTask EndAsync()
    {
        try
        {
            await base.EndAsync().ConfigureAwait(false);
        }
        finally
        {
            if (Connection.State == ConnectionState.Open)
            {
                // The driver does not know of a transaction that the application has begun by SQL.
                string reset = (_driver.IsInTransaction(Connection) ? "ROLLBACK;" : "")
                    + (isReadOnly ? "PRAGMA query_only = 0" : "");
                _driver.SetHooks(Connection, null, null);
                await (reset.Length == 0 ? Task.CompletedTask : Sql.ExecuteAsync(Connection, reset, default))
                    .ConfigureAwait(false);
            }
        }
    }

    private bool MayCommit()
    {
        HasRefusedCommit |= !_mayCommit;
        return _mayCommit;
    }
}
