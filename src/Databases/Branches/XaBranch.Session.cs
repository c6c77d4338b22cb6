using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>The branch's session: its errors, who may use it, and when it returns to the pool.</content>
internal sealed partial class XaBranch
{
    private static readonly TimeSpan LastStatement = TimeSpan.FromSeconds(1); // hears that its connection is ended

    private bool _isConnectionEnded, _hasLostConnection;
    private volatile bool _isEnding;

    /// <summary>The session stays out of the pool after the deciding commit, because it holds advisory locks.</summary>
    private bool _holdsLocks, _isParked;

    /// <summary>Why the branch was undone while the application worked in it, or null.</summary>
    internal string? EndedBecause { get; set; }

    internal bool IsActive => Stage == BranchStage.Active && !_isEnding;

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
        OnePhase?.NoteError(error);
        Watch?.Note(Database, error);
        Action?.HadConflict |= TransientErrors.IsConflict(error);
        NoteError(error);
        Context?.NoteError(error);
        if (NeedsSerializationAdvice)
        {
            SerializationAdvice.AddTo(error);
        }

        if (MayHaveKeptWrites(error) && RefuseIfWritesKept() is { } kept)
        {
            return ErrorOf(Of(kept), error);
        }

        return DeadlockError() ?? (!XaDialect.IsOfDriver(error) ? null
            : Stage == BranchStage.Active && !IsConnected && error is not DbException { IsTransient: true }
                && Fenced(error) is { } fenced ? fenced
            : EndedBecause is { } why ? new XaSessionEndedException(why, error)
            : OnePhase?.Explain(error));
    }

    /// <summary>True if only the server can tell what a statement's error means.</summary>
    internal bool NeedsInquiry(Exception error) => MayBeOfStandby(error) || MayHaveKeptWrites(error);

    /// <summary>Asks the server about such an error. Call it before the session's next statement.</summary>
    internal Task InquireAsync(Exception error) => MayBeOfStandby(error) ? AskForDemotionAsync(error)
        : MayHaveKeptWrites(error) ? Where.Dialect.LookForKeptWritesAsync(Inner, CancellationToken.None)
        : Task.CompletedTask;

    /// <summary>True if this error of a rollback to a savepoint shows that all work is rolled back already.</summary>
    internal bool IsRolledBackBy(Exception error) => Stage == BranchStage.Active
        && (_hasLostConnection || error is XaSessionEndedException { SqlState: not BranchKind.CompletionUnknown });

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
                $"The transaction of this connection to {Database} has ended, or its commit has begun. Open a "
                + $"connection in each transaction, and do not keep it. {EndedBecause}");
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

    /// <summary>Null unless another replica may have ended the session (ADR 0021).</summary>
    private XaSessionEndedException? Fenced(Exception? error) =>
        Where.Host?.WhyFenced(Name.Manager) is { } why
            ? new XaSessionEndedException($"The session at {Database} has ended. {why}", error!) { MayRetry = true }
            : null;

    /// <summary>Drivers report a lost connection in many ways, so the state of the session decides.</summary>
    private void NoteError(Exception error)
    {
        NoteDemotion(error);
        if (Stage == BranchStage.Active && EndedBecause is null && !_isTerminated
            && (!IsConnected || TransientErrors.CausesOf(error).Any(DriverTraits.IsFatal)))
        {
            _hasLostConnection |= DatabaseErrors.MayHaveEndedSession(error);
            if (_hasLostConnection && TransientErrors.CausesOf(error).FirstOrDefault(XaDialect.IsOfDriver) is { } cause)
            {
                TransientErrors.Mark(cause);
            }
        }
    }

    private bool NeedsSerializationAdvice => Action is { IsOfScope: true, Isolation: IsolationLevel.Serializable };

    internal bool IsConnected => (Inner.State & ConnectionState.Open) != 0;

    /// <summary>False when the session is gone before an end was asked for: the database has undone it.</summary>
    internal async ValueTask<bool> IsReadyToEndAsync()
    {
        await StopWorkAsync(cancels: false).ConfigureAwait(false);
        return IsConnected;
    }

    private async ValueTask<ApplicationVote> FinishAndPrepareAsync(CancellationToken cancellation) =>
        await RunFinalStatementAsync(cancellation).ConfigureAwait(false) is { } failed
            ? ApplicationVote.Refused(failed)
            : await Preparable.PrepareAsync(cancellation).ConfigureAwait(false);

    private async ValueTask<AloneEnd> FinishAndDecideAsync(CancellationToken cancellation) =>
        await RunFinalStatementAsync(cancellation).ConfigureAwait(false) is { } failed
            ? new AloneEnd(false, failed)
            : LockedAt is not null ? await DecideWithLocksAsync(cancellation).ConfigureAwait(false)
            : await _kind.DecideAsync(DecisionKey, cancellation).ConfigureAwait(false);

    private async ValueTask<AloneEnd> DecideWithLocksAsync(CancellationToken cancellation)
    {
        if (await RunBeforeEndAsync(_effects!.Hold, cancellation).ConfigureAwait(false) is { } failed)
        {
            return new AloneEnd(false, failed);
        }

        _holdsLocks = true;
        AloneEnd end = await _kind.DecideAsync(DecisionKey, cancellation).ConfigureAwait(false);
        if (end.IsDeclined)
        {
            _holdsLocks = false;
            await _effects.StopHoldingAsync().ConfigureAwait(false);
        }

        return end;
    }

    async Task ISessionBranch.ReleaseLocksAsync()
    {
        _holdsLocks = false;
        if (Interlocked.Exchange(ref _isParked, false))
        {
            await DisposeInnerAsync(isClean: true).ConfigureAwait(false);
        }
    }

    private async ValueTask<AloneEnd> FinishAndCommitAloneAsync(CancellationToken cancellation) =>
        await RunFinalStatementAsync(cancellation).ConfigureAwait(false) is { } failed
            ? new AloneEnd(false, failed)
            : await _kind.CommitAloneAsync(cancellation).ConfigureAwait(false);

    private ValueTask<Refusal?> RunFinalStatementAsync(CancellationToken cancellation) =>
        RunBeforeEndAsync(Connection.FinalStatement?.Invoke(), cancellation);

    /// <summary>If the statement fails, the branch is rolled back, and the result says why.</summary>
    private async ValueTask<Refusal?> RunBeforeEndAsync(string? text, CancellationToken cancellation)
    {
        if (text is null || !await IsReadyToEndAsync().ConfigureAwait(false))
        {
            return null;
        }

        try
        {
            using DbCommand command = XaConnection.CreateCommandOn(Inner);
            (command.CommandText, command.Transaction) = (text, Local?.Transaction);
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            await InquireAsync(e).ConfigureAwait(false);
            NoteDemotion(e);
            await RollbackAsync(CancellationToken.None).ConfigureAwait(false);
            return Of(new(TransientErrors.IsTransient(e) ? RefusalCode.RetryLater : RefusalCode.WrongState, e.Message))
                .CausedBy(e);
        }
    }

    /// <summary>An error on a lent connection, or while rows are read, has not passed through Ccr.</summary>
    private void NoteFailedSession()
    {
        if (Watch is { } watch && DriverTraits.HasFailed(Inner))
        {
            watch.NoteFailedSession(Database);
        }
    }

    internal ValueTask StopWorkAsync(bool cancels)
    {
        _isEnding = true;
        Interlocked.MemoryBarrier();
        Connection.OnEnding();
        return Connection.Statements.StopAsync(cancels);
    }

    /// <inheritdoc cref="PoolTicket.ReturnAsync"/>
    internal async ValueTask ReleaseAsync(bool isClean)
    {
        if (Stage != BranchStage.Over)
        {
            Stage = BranchStage.Over;
            await DisposeInnerAsync(isClean).ConfigureAwait(false);
        }
    }

    private async Task ReleaseLaterAsync()
    {
        await Task.Delay(LastStatement, Where.Time, CancellationToken.None).ConfigureAwait(false);
        await DisposeInnerAsync(isClean: false).ConfigureAwait(false);
    }

    private async ValueTask DisposeInnerAsync(bool isClean)
    {
        Connection.OnEnding();
        await EndInterruptionsAsync().ConfigureAwait(false);
        isClean &= !_isOnFormerPrimary; // such a server may have rejected the rollback
        if (isClean && _holdsLocks)
        {
            _isParked = true;
            return;
        }

        isClean = isClean
            && (_effects is null || await _effects.ReleaseAsync().ConfigureAwait(false))
            && (TwoPhase is not { IsWriteGuarded: true }
                || await Where.Dialect.AllowWritesAsync(Inner).ConfigureAwait(false));
        if (isClean && !Where.Sessions.Pins) // a pooler has given the session away
        {
            await Connection.OnReleasingAsync().ConfigureAwait(false);
        }

        isClean &= OnePhase is not { } local || await local.EndAsync().ConfigureAwait(false);
        isClean &= NpgsqlNames.Readers.ProblemOf(Inner) is null; // an old reader would show the next user's rows
        if (isClean && !Where.Sessions.Pins && Connection.ResetsSession && Where.Engine is XaDialect dialect)
        {
            _ = CleanUpAndReturnAsync(dialect.ResetSessionAsync(Inner));
            return;
        }

        await Ticket.ReturnAsync(Inner, isClean).ConfigureAwait(false);
    }

    private async Task CleanUpAndReturnAsync(Task cleaning)
    {
        await cleaning.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Ticket.ReturnAsync(Inner, cleaning.IsCompletedSuccessfully).ConfigureAwait(false);
    }
}
