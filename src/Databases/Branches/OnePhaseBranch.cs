using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <summary>A branch that is a plain local transaction (ADR 0035).</summary>
internal sealed class OnePhaseBranch(XaBranch branch, OutcomeTable table) : BranchKind(branch)
{
    private LocalState _state;
    private Exception? _lastError;
    private bool _mayHaveEnded;

    /// <summary>The local transaction's session. Null until the branch has begun.</summary>
    public LocalSession? Session { get; private set; }

    /// <summary>The database's state as a decider. Null unless the branch may write.</summary>
    public DeciderState? Decider { get; private set; }

    private Refusal WhyEnded => _state == LocalState.Unknown
        ? new(RefusalCode.WrongState,
            "The transaction has ended early, perhaps by a COMMIT of the application. Such a commit cannot be undone, "
            + "so check the data before you retry. Let Ccr commit and roll back.")
        : Session!.HasRefusedCommit ? new(RefusalCode.WrongState,
            "The application's SQL would have committed, so the transaction was rolled back. Let Ccr commit it.")
        : new(!Branch.IsConnected ? RefusalCode.AssociationLost
            : _lastError is null ? RefusalCode.WrongState : Database.Engine.Translate(_lastError).Code,
            "The database has rolled the transaction back, so it cannot be continued. "
            + (_lastError?.Message ?? "Let Ccr commit and roll back."));

    public override async ValueTask BeginAsync(CancellationToken cancellation)
    {
        await (Database.ReplicaWarning?.CheckAsync(Inner, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        Decider = Branch.IsReadOnly ? null : await table.ProvideAsync(Inner, cancellation).ConfigureAwait(false);
        DbTransaction own =
            await table.Dialect.BeginAsync(Inner, Branch.Level, Branch.Mode, cancellation).ConfigureAwait(false);
        Session = table.Dialect.CreateSession(Inner, own, Branch.Mode);
        Session.HasOpenReaders = Branch.Connection.Statements.HasEarlierReader;
        await Session.StartAsync(cancellation).ConfigureAwait(false);
        if (table.Dialect.HasOneWriter && !Branch.IsReadOnly)
        {
            table.Writer = Branch;
        }
    }

    /// <summary>
    /// Rejects a statement if the server has ended the transaction. Some drivers would execute the statement outside
    /// any transaction.
    /// </summary>
    public async ValueTask<bool> BeforeStatementAsync(
        object? statement, SqlScript sql, IStatementOwner? owner, bool blocks, CancellationToken cancellation)
    {
        if (await CheckAsync(_mayHaveEnded || Session!.HasFailed, blocks).ConfigureAwait(false) is { } why)
        {
            Branch.Refuse(why);
            throw new XaSessionEndedException(why.Text, _lastError!)
            {
                MayRetry = CcrRetry.IsPassing(why),
                State = _state == LocalState.Unknown ? CompletionUnknown : null,
            };
        }

        if (Branch.IsReadOnly && sql.Any(static one => one.IsAny("INSERT", "UPDATE", "DELETE", "MERGE")))
        {
            throw new InvalidOperationException(
                $"{Database.Name} is read-only in this transaction, so nothing was executed. Write to it outside.");
        }

        await Session!.BeforeStatementAsync(statement, owner, blocks, cancellation).ConfigureAwait(false);
        bool mayCommit = StandardSql.MayCommit(sql);
        Session.MayHaveCommitted = mayCommit && !Branch.IsReadOnly;
        _mayHaveEnded = mayCommit || sql.MayHave("ROLLBACK");
        (Session.HasFailed, _lastError) = (false, null);
        return true;
    }

    /// <summary>
    /// Records that the transaction may end unnoticed, because errors during the reading of rows do not pass through
    /// Ccr.
    /// </summary>
    public void OpenedReader() => _mayHaveEnded = true;

    public void NoteError(Exception error)
    {
        if (Session is not null && _state == LocalState.Active)
        {
            (Session.HasFailed, _lastError) = (true, error);
        }
    }

    /// <summary>Returns what is thrown instead of a driver's error, or null.</summary>
    public XaSessionEndedException? Explain(Exception error) =>
        Session is { HasRefusedCommit: true } && error is not XaSessionEndedException
            ? new XaSessionEndedException(Of(WhyEnded).Text, error)
            : null;

    public override ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => CommitAsync(action: null);

    public override ValueTask<AloneEnd> DecideAsync(Guid action, CancellationToken cancellation) => CommitAsync(action);

    public override async ValueTask<DoneEnd> RollbackAsync(CancellationToken cancellation)
    {
        if (Session!.Ended == LocalState.Unknown && !Branch.Connection.Statements.IsBusy)
        {
            await CheckAsync(isInDoubt: true, blocks: false).ConfigureAwait(false);
        }

        await Branch.ReleaseAsync(isClean: _state != LocalState.Unknown).ConfigureAwait(false);
        return _state == LocalState.Unknown ? DoneEnd.Hazard(WhyEnded.Text) : DoneEnd.RolledBack;
    }

    /// <summary>Ends the local transaction. Returns false if the session may still have a transaction.</summary>
    public async Task<bool> EndAsync()
    {
        try
        {
            if (table.Writer == Branch)
            {
                table.Writer = null;
            }

            if (Session is not null)
            {
                await Session.EndAsync().ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception)
        {
            return false;
        }
    }

    protected override Task<bool?> SettleAsync(Guid action, OutcomeQuestion question, CancellationToken cancel) =>
        table.SettleAsync(action, Decider!.Number, cancel);

    /// <summary>
    /// Returns why the transaction has ended, or null while the session is still in the transaction that was begun.
    /// </summary>
    private async ValueTask<Refusal?> CheckAsync(bool isInDoubt, bool blocks)
    {
        try
        {
            if (_state == LocalState.Active)
            {
                _state = await Session!.CheckAsync(isInDoubt, blocks, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            (_state, _lastError) = (Session!.Ended, _lastError ?? e);
        }

        return _state == LocalState.Active ? null : Of(WhyEnded);
    }

    /// <param name="action">The key of the decision, or null if no other branch depends on this one.</param>
    private async ValueTask<AloneEnd> CommitAsync(Guid? action)
    {
        await Branch.StopWorkAsync(cancels: false).ConfigureAwait(false);
        Refusal? why = await CheckAsync(isInDoubt: true, blocks: false).ConfigureAwait(false);
        if (_state == LocalState.Unknown && action is not null)
        {
            return new AloneEnd(false, why) { IsDeclined = true }; // the branch's rollback reports the damage
        }

        why ??= action is { } key ? await WriteDecisionAsync(key).ConfigureAwait(false) : null;
        bool? isCommitted = _state == LocalState.Unknown ? null : why is null;
        try
        {
            await (why is null && !Branch.IsReadOnly ? Session!.CommitAsync() : Task.CompletedTask)
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            (isCommitted, why) = (Session!.IsRefusal(e) ? false : null, Translate(e));
        }

        await Branch.ReleaseAsync(isClean: isCommitted is not null).ConfigureAwait(false);
        return isCommitted is null && action is { } decisionKey
            ? await QueryOutcomeAsync(decisionKey, why, CancellationToken.None).ConfigureAwait(false)
            : new AloneEnd(isCommitted, why);
    }

    private async ValueTask<Refusal?> WriteDecisionAsync(Guid action)
    {
        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            if (Session!.WhyNoDecision() is { } obstacle)
            {
                return Of(new Refusal(RefusalCode.WrongState, obstacle));
            }

            await Session.WriteDecisionAsync(table.DecisionOf(action, Decider!.Number), CancellationToken.None)
                .ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            // Recovery has written an abort marker, or the tables were replaced. Neither stops the next transaction.
            table.CheckAgain();
            return Of(new Refusal(RefusalCode.RetryLater, $"The decision could not be stored. {e.Message}"), e);
        }
    }

    private Refusal Translate(Exception error) => Of(Branch.IsConnected
        ? Database.Engine.Translate(error)
        : new Refusal(RefusalCode.AssociationLost, error.Message), error);
}
