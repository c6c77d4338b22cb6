using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>A transaction that a lost connection or the application's SQL has ended early.</content>
public sealed partial class XaBranch : ISessionBranch
{
    private const string OwnCommit = "the application has ended the transaction with its own COMMIT or ROLLBACK. Some "
        + "of its work may be committed, so check the data.";

    private bool _hasLostConnection, _hasOwnCommit, _hasSeenEnd;

    Refusal? ISessionBranch.EndedByApplication => IsEndedByApplication ? Of(PostgreSqlDialect.OverBefore) : null;

    /// <summary>True if a rollback now may leave work of this branch committed.</summary>
    private bool MayHaveCommittedEarly => _hasOwnCommit || (IsEndedByApplication && !_hasSeenEnd);

    private bool IsEndedByApplication => _stage == Stage.Active && _use.Transaction is { } own
        && PostgreSqlDialect.EndBefore(own) is { Code: RefusalCode.WrongState };

    void ISessionBranch.NoteError(Exception error) => NoteError(error);

    /// <summary>True if this error of a rollback to a savepoint shows that all work is rolled back already.</summary>
    internal bool IsRolledBackBy(Exception error) => _stage == Stage.Active
        && (_hasLostConnection || error is XaSessionEndedException { SqlState: not CompletionUnknown });

    /// <summary>Called before each statement, if the engine can prepare.</summary>
    internal void CheckForEnd(object? statement)
    {
        string text = TextOf(statement);
        bool ends = Engine.EndsTransaction(text);
        if (_database.IsOnePhase)
        {
            // Its decision would be stored without the work, or after it.
            _localState = ends ? LocalState.RolledBack : _localState;
            ThrowUnlessLocalActive();
            return;
        }

        ends &= !IsReadOnly;
        bool isOutside = IsEndedByApplication;
        _hasOwnCommit |= (isOutside && !_hasSeenEnd)
            || ((ends || isOutside) && !CommitsNothing().IsMatch(text));
        _hasSeenEnd = ends;
        if (ends)
        {
            Lines?.WarnOnce(
                $"A statement in {Database} has COMMIT or ROLLBACK, which ends that database's part of the transaction "
                + "early. The databases then no longer commit together. Remove it, or use BeginTransaction, which "
                + "makes a savepoint. This is logged once.");
        }
    }

    [GeneratedRegex(@"^\s*(ROLLBACK|ABORT|BEGIN|START)\b[^;]*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex CommitsNothing();

    private void ThrowUnlessLocalActive()
    {
        if (_localState != LocalState.Active)
        {
            Refusal why = Of(new Refusal(RefusalCode.WrongState,
                "The application's COMMIT or ROLLBACK was not executed, and the transaction can only be rolled back. "
                + "Let Ccr commit and roll back."));
            Connection.Refuse?.Invoke(why);
            throw new XaSessionEndedException(why.Text, new CcrRefusedException(why));
        }
    }

    /// <summary>Drivers report a lost connection in many ways, so the state of the session decides.</summary>
    private void NoteError(Exception error)
    {
        if (_stage == Stage.Active && EndedBecause is null && !_isTerminated
            && (!IsConnected || TransientErrors.CausesOf(error).Any(DriverTraits.IsFatal)))
        {
            _hasLostConnection |= DatabaseErrors.MayHaveEndedSession(error);
            if (_hasLostConnection && TransientErrors.CausesOf(error).FirstOrDefault(XaDialect.IsOfDriver) is { } cause)
            {
                TransientErrors.Mark(cause);
            }
        }
    }
}
