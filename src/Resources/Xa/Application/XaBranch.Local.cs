using System.Data;
using System.Data.Common;
using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <content>A branch that is a plain local transaction (ADR 0035).</content>
public sealed partial class XaBranch
{
    /// <summary>The SQLSTATE "statement completion unknown", after which nothing is retried.</summary>
    private const string CompletionUnknown = "40003";

    private LocalState _localState;
    private Exception? _lastError;
    private bool _mayHaveEnded;

    /// <summary>Null unless its database has a <see cref="DecisionDialect"/>.</summary>
    internal LocalSession? Local { get; private set; }

    /// <summary>Null unless it is such a branch, and may write.</summary>
    internal DeciderState? LocalDecider { get; private set; }

    private Refusal WhyEnded => _localState == LocalState.Unknown
        ? new(RefusalCode.WrongState,
            "The transaction has ended early, perhaps by a COMMIT of the application. Such a commit cannot be undone, "
            + "so check the data before you retry. Let Ccr commit and roll back.")
        : Local!.HasRefusedCommit ? new(RefusalCode.WrongState,
            "The application's SQL would have committed, so the transaction was rolled back. Let Ccr commit it.")
        : new(!IsConnected ? RefusalCode.AssociationLost
            : _lastError is null ? RefusalCode.WrongState : Engine.Translate(_lastError).Code,
            "The database has rolled the transaction back, so it cannot be continued. "
            + (_lastError?.Message ?? "Let Ccr commit and roll back."));

    /// <summary>Some drivers would execute it outside any transaction, if the server has ended this one.</summary>
    internal async ValueTask<bool> BeforeStatementAsync(
        object? statement, IStatementOwner? owner, bool blocks, CancellationToken cancellation)
    {
        if (await CheckLocalAsync(_mayHaveEnded || Local!.HasFailed, blocks).ConfigureAwait(false) is { } why)
        {
            Connection.Refuse?.Invoke(why);
            throw new XaSessionEndedException(why.Text, _lastError!)
            {
                MayRetry = CcrRetry.IsPassing(why),
                State = _localState == LocalState.Unknown ? CompletionUnknown : null,
            };
        }

        string text = TextOf(statement);
        if (IsReadOnly && Writes().IsMatch(text))
        {
            throw new InvalidOperationException(
                $"{Database} is read-only in this transaction, so nothing was executed. Write to it outside.");
        }

        await Local!.BeforeStatementAsync(statement, owner, blocks, cancellation).ConfigureAwait(false);
        Local.MayHaveCommitted = !IsReadOnly
            && (statement is DbCommand { CommandType: CommandType.StoredProcedure } || MayCommit().IsMatch(text));
        _mayHaveEnded = Local.MayHaveCommitted || text.Contains("ROLLBACK", StringComparison.OrdinalIgnoreCase);
        (Local.HasFailed, _lastError) = (false, null);
        return true;
    }

    /// <summary>Errors while rows are read do not pass through Ccr.</summary>
    internal void OpenedReader() => _mayHaveEnded = true;

    private static string TextOf(object? statement) => statement is DbBatch batch
        ? string.Join(';', batch.BatchCommands.Select(one => one.CommandText))
        : (statement as DbCommand)?.CommandText ?? "";

    /// <summary>Some engines commit before DDL.</summary>
    [GeneratedRegex(@"\b(COMMIT|CALL|EXEC|EXECUTE|CREATE|ALTER|DROP|TRUNCATE)\b", RegexOptions.IgnoreCase)]
    private static partial Regex MayCommit();

    [GeneratedRegex(@"(^|;)\s*(--.*\n\s*)*(INSERT|UPDATE|DELETE|MERGE)\s", RegexOptions.IgnoreCase)]
    private static partial Regex Writes();

    private async ValueTask BeginLocalAsync(OutcomeTable table, CancellationToken cancellation)
    {
        await (_database.ReplicaWarning?.CheckAsync(_inner, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        LocalDecider = IsReadOnly ? null : await table.ProvideAsync(_inner, cancellation).ConfigureAwait(false);
        DbTransaction own = await table.Dialect.BeginAsync(_inner, _level, _mode, cancellation).ConfigureAwait(false);
        Local = table.Dialect.CreateSession(_inner, own, _mode);
        Local.HasOpenReaders = Connection.Statements.HasEarlierReader;
        await Local.StartAsync(cancellation).ConfigureAwait(false);
        if (table.Dialect.HasOneWriter && !IsReadOnly)
        {
            table.Writer = this;
        }
    }

    /// <summary>Null while the transaction is the one that was begun.</summary>
    private async ValueTask<Refusal?> CheckLocalAsync(bool isInDoubt, bool blocks)
    {
        try
        {
            if (_localState == LocalState.Active)
            {
                _localState = await Local!.CheckAsync(isInDoubt, blocks, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            (_localState, _lastError) = (Local!.Ended, _lastError ?? e);
        }

        return _localState == LocalState.Active ? null : Of(WhyEnded);
    }

    /// <param name="action">The key of the decision, or null if no other branch depends on this one.</param>
    private async ValueTask<AloneEnd> CommitLocalAsync(Guid? action)
    {
        await StopWorkAsync(cancels: false).ConfigureAwait(false);
        Refusal? why = await CheckLocalAsync(isInDoubt: true, blocks: false).ConfigureAwait(false);
        if (_localState == LocalState.Unknown && action is not null)
        {
            return new AloneEnd(false, why) { IsDeclined = true }; // its rollback reports the damage
        }

        why ??= action is { } key ? await WriteDecisionAsync(key).ConfigureAwait(false) : null;
        bool? isCommitted = _localState == LocalState.Unknown ? null : why is null;
        try
        {
            await (why is null && !IsReadOnly ? Local!.CommitAsync() : Task.CompletedTask).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            (isCommitted, why) = (Local!.IsRefusal(e) ? false : null, Translate(e));
        }

        await ReleaseAsync(isClean: isCommitted is not null).ConfigureAwait(false);
        if (isCommitted is null && action is { } asked)
        {
            isCommitted = await AskAsync(asked).ConfigureAwait(false);
            return new AloneEnd(isCommitted, why) { IsPresumed = isCommitted == false };
        }

        return new AloneEnd(isCommitted, why);
    }

    private async ValueTask<Refusal?> WriteDecisionAsync(Guid action)
    {
        OutcomeTable table = _database.Outcomes!;
        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            await Local!.WriteDecisionAsync(table.DecisionOf(action, LocalDecider!.Number), CancellationToken.None)
                .ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            // Recovery has written a fence, or the tables were replaced. Neither stops the next transaction.
            table.CheckAgain();
            return Of(new Refusal(RefusalCode.RetryLater, $"The decision could not be stored. {e.Message}"));
        }
    }

    private Refusal Translate(Exception error) =>
        Of(IsConnected ? Engine.Translate(error) : new Refusal(RefusalCode.AssociationLost, error.Message));

    private async ValueTask<DoneEnd> RollbackLocalAsync()
    {
        if (Local!.Ended == LocalState.Unknown && !Connection.Statements.IsBusy)
        {
            await CheckLocalAsync(isInDoubt: true, blocks: false).ConfigureAwait(false);
        }

        await ReleaseAsync(isClean: _localState != LocalState.Unknown).ConfigureAwait(false);
        return _localState == LocalState.Unknown ? DoneEnd.Hazard(WhyEnded.Text) : DoneEnd.RolledBack;
    }

    /// <summary>False if the session may still have a transaction.</summary>
    private async Task<bool> EndLocalAsync()
    {
        try
        {
            if (_database.Outcomes!.Writer == this)
            {
                _database.Outcomes.Writer = null;
            }

            await Local!.EndAsync().ConfigureAwait(false);
            return true;
        }
        catch (Exception)
        {
            return false;
        }
    }
}
