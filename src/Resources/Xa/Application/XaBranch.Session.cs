using System.Data;
using System.Data.Common;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>The session that the branch is worked in: who may use it, and when it is given back.</content>
public sealed partial class XaBranch
{
    private static readonly TimeSpan LastStatement = TimeSpan.FromSeconds(1); // hears that its connection is ended
    private static readonly Refusal LostBefore = new(RefusalCode.AssociationLost,
        "The connection was lost or closed before the branch was prepared or committed, so nothing was committed: "
        + "retry as a new transaction.");

    internal TransactionWatch? Watch => Action?.State.Watch;

    internal LineLog? Lines => Ticket.Transaction.Lines;

    /// <inheritdoc/>
    public ValueTask AbandonAsync() => ReleaseAsync(isClean: false);

    /// <summary>
    /// The database was told to end the branch's connection, so that what was done in it is undone. A statement of the
    /// application may still be in the driver, which no second thread may use: it hears of the end first.
    /// </summary>
    public void ConnectionWasEnded() => _isConnectionEnded = true;

    /// <summary>What is thrown in the place of a statement's error; null: that error.</summary>
    internal XaSessionEndedException? Explain(Exception error)
    {
        if (Local is not null && _localState == LocalState.Active)
        {
            (Local.HasFailed, _lastError) = (true, error);
        }

        Watch?.Note(Database, error);
        Action?.HadConflict |= TransientErrors.IsConflict(error);
        NoteError(error);
        Context?.NoteError(error);
        if (NeedsSerializationAdvice)
        {
            SerializationAdvice.AddTo(error);
        }

        return DeadlockError() ?? (!XaDialect.IsOfDriver(error) ? null
            : _stage == Stage.Active && !IsConnected && error is not DbException { IsTransient: true }
                && Fenced(error) is { } fenced ? fenced
            : EndedBecause is { } why ? new XaSessionEndedException(why, error)
            : Local is { HasRefusedCommit: true } && error is not XaSessionEndedException
                ? new XaSessionEndedException(Of(WhyEnded).Text, error)
            : null);
    }

    internal void ThrowUnlessActive()
    {
        if (DeadlockError() is { } deadlock)
        {
            throw deadlock;
        }

        if (!IsActive)
        {
            if (Action?.State.Outcome is { Refusal.Code: RefusalCode.AssociationLost } && Fenced(null) is { } fenced)
            {
                throw fenced;
            }

            throw new InvalidOperationException(
                $"The branch {Branch} at {Database} is prepared or finished: begin a new transaction for further work. "
                + EndedBecause);
        }
    }

    /// <summary>For who opens it again: a branch whose session is gone has lost its work.</summary>
    internal void ThrowUnlessConnected()
    {
        ThrowUnlessActive();
        if (!IsConnected)
        {
            throw Fenced(null) ?? (Exception)new InvalidOperationException(
                $"The connection of the branch {Branch} at {Database} was lost, and its work with it: roll the "
                + "transaction back, and retry it.");
        }
    }

    /// <summary>The level of a part of the branch, which cannot have another one than the whole.</summary>
    internal IsolationLevel LevelOfPart(IsolationLevel asked) =>
        asked is IsolationLevel.Unspecified or IsolationLevel.ReadUncommitted or IsolationLevel.ReadCommitted
        || asked == _level || _level == IsolationLevel.Serializable || _database.Local is { HasOneWriter: true }
        || (asked, _level) is (IsolationLevel.Snapshot, IsolationLevel.RepeatableRead)
            or (IsolationLevel.RepeatableRead, IsolationLevel.Snapshot)
            ? _level
            : throw new InvalidOperationException(
                $"The branch at {Database} was begun with the isolation level {_level}, and a nested transaction "
                + $"cannot use {asked}: set that level on the TransactionScope, or in XaOpenOptions.");

    /// <summary>Null unless another replica may have ended the session (ADR 0021).</summary>
    private XaSessionEndedException? Fenced(Exception? error) =>
        _database.Host?.WhyFenced(_promised.Manager) is { } why
            ? new XaSessionEndedException($"The session at {Database} has ended. {why}", error!) { MayRetry = true }
            : null;

    private bool NeedsSerializationAdvice => Action is { IsOfScope: true, Isolation: IsolationLevel.Serializable };

    private bool IsConnected => (_inner.State & ConnectionState.Open) != 0;

    /// <summary>False when the session is gone before an end was asked for: the database has undone it.</summary>
    private async ValueTask<bool> IsReadyToEndAsync()
    {
        await StopWorkAsync(cancels: false).ConfigureAwait(false);
        return IsConnected;
    }

    /// <summary>
    /// MySQL and MariaDB keep no outcome of a one-phase commit, so a session that is known to be closed must not get
    /// one.
    /// </summary>
    private async ValueTask<bool> IsReadyToCommitAloneAsync() => await IsReadyToEndAsync().ConfigureAwait(false)
        && !(Dialect.IsSilentWhileIdle && DriverTraits.SocketOf(_inner) is { SafeHandle.IsClosed: false } socket
            && socket.Poll(0, SelectMode.SelectRead));

    /// <summary>If the statement fails, the branch is rolled back, and the result says why.</summary>
    private async ValueTask<Refusal?> RunFinalStatementAsync(CancellationToken cancellation)
    {
        if (Connection.FinalStatement?.Invoke() is not { } text || !await IsReadyToEndAsync().ConfigureAwait(false))
        {
            return null;
        }

        try
        {
            using DbCommand command = XaConnection.CreateCommandOn(_inner);
            (command.CommandText, command.Transaction) = (text, Local?.Transaction);
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            await RollbackAsync(CancellationToken.None).ConfigureAwait(false);
            return Of(new(TransientErrors.IsTransient(e) ? RefusalCode.RetryLater : RefusalCode.WrongState, e.Message));
        }
    }

    /// <summary>An error on a lent connection, or while rows are read, has not passed through Ccr.</summary>
    private void NoteFailedSession()
    {
        if (Watch is { } watch && DriverTraits.HasFailed(_inner))
        {
            watch.NoteFailedSession(Database);
        }
    }

    private ValueTask StopWorkAsync(bool cancels)
    {
        _isEnding = true;
        Interlocked.MemoryBarrier();
        Connection.OnEnding();
        return Connection.Statements.StopAsync(cancels);
    }

    /// <inheritdoc cref="PoolTicket.ReturnAsync"/>
    private async ValueTask ReleaseAsync(bool isClean)
    {
        if (_stage != Stage.Over)
        {
            _stage = Stage.Over;
            await DisposeInnerAsync(isClean).ConfigureAwait(false);
        }
    }

    private async ValueTask<AloneEnd> LostAsync()
    {
        await ReleaseAsync(isClean: false).ConfigureAwait(false);
        return new AloneEnd(false, Of(LostBefore));
    }

    private async Task ReleaseLaterAsync()
    {
        await Task.Delay(LastStatement, _database.Time, CancellationToken.None).ConfigureAwait(false);
        await DisposeInnerAsync(isClean: false).ConfigureAwait(false);
    }

    private async ValueTask DisposeInnerAsync(bool isClean)
    {
        Connection.OnEnding();
        await EndInterruptionsAsync().ConfigureAwait(false);
        if (isClean && !_database.Sessions.Pins) // a pooler has given the session away
        {
            await Connection.OnReleasingAsync().ConfigureAwait(false);
        }

        isClean &= Local is null || await EndLocalAsync().ConfigureAwait(false);
        await Ticket.ReturnAsync(_inner, isClean).ConfigureAwait(false);
    }
}
