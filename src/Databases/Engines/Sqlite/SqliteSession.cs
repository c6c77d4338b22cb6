using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// A commit hook turns every commit but Ccr's into a rollback. That covers a COMMIT that Ccr does not see, and
/// the statements that follow a rollback within one command.
/// </summary>
internal sealed class SqliteSession(
    DecisionDialect dialect, DbConnection connection, DbTransaction transaction, bool isReadOnly)
    : LocalSession(dialect, connection, transaction)
{
    private const string TakeReadLock = "PRAGMA schema_version";
    private readonly SqliteDriver _driver = SqliteDriver.Of(connection);
    private readonly object? _handle = SqliteDriver.Of(connection).HandleOf(connection);
    private volatile bool _mayCommit, _isInterrupted, _isEnding, _hasRead;

    public override LocalState Ended => LocalState.RolledBack;

    private bool IsOpen => Connection.State == ConnectionState.Open && Transaction.Connection is not null
        && _driver.IsInTransaction(_handle) && !SqliteDriver.WasRolledBack(Transaction);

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

    /// <summary>A reader's first statement would wait for its lock in the driver, which ignores the token.</summary>
    public override async ValueTask BeforeStatementAsync(
        object? statement, IStatementOwner? owner, bool blocks, CancellationToken cancel)
    {
        if (isReadOnly && !_hasRead)
        {
            await _driver.ExecuteAsync(Connection, TakeReadLock, cancel).ConfigureAwait(false);
            _hasRead = true;
        }
    }

    /// <summary>
    /// An open transaction is no proof: on a read-only connection, BEGIN IMMEDIATE succeeds without the lock. After the
    /// branch's end, the handle may belong to another transaction.
    /// </summary>
    public override bool HoldsWriteLock() => _driver.HoldsWriteLock(_handle) && !_mayCommit && !_isEnding;

    /// <summary>With a rollback journal, a commit that waits for readers admits no new ones.</summary>
    public override Task<bool> BlocksCommitAsync(DriverPool pool) => pool.OpenUnpooledAsync(CancellationToken.None)
        .UseAsync(other => Task.FromResult(_hasRead && !_driver.TryExecute(other, TakeReadLock) && !_isEnding));

    /// <summary>Unlike sqlite3_interrupt, the flag also stops a statement that is only about to start.</summary>
    public override void Interrupt() => _isInterrupted = true;

    /// <summary>SQLite may commit the main file, and then fail on an attached one.</summary>
    public override string? WhyNoDecision() =>
        SqliteDriver.AttachedFilesOf(Connection, Transaction).Find(one => _driver.MayHaveWritten(_handle, one))
            is { } schema
            ? $"The transaction has written to the attached file '{schema}' and to another database, and the decision "
                + "covers only the main file. Move that table to the main file, or write it in its own transaction."
            : null;

    public override Task CommitAsync()
    {
        _mayCommit = true;
        return base.CommitAsync();
    }

    /// <summary>A busy database or a deferred foreign key leaves the transaction open.</summary>
    public override bool IsRefusal(Exception error) => IsOpen;

    public override async ValueTask EndAsync()
    {
        _isEnding = true;
        try
        {
            await base.EndAsync().ConfigureAwait(false);
        }
        finally
        {
            if (Connection.State == ConnectionState.Open)
            {
                // The driver does not know of a transaction that the application has begun by SQL.
                string reset = (_driver.IsInTransaction(_handle) ? "ROLLBACK;" : "")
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
