using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <content>A transaction that the application's SQL has ended early.</content>
internal sealed partial class TwoPhaseBranch
{
    private const string OwnCommit = "the application has ended the transaction with its own COMMIT or ROLLBACK. Some "
        + "of its work may be committed, so check the data.";

    private bool _hasOwnCommit, _hasSeenEnd, _hasRefusedEnd;

    /// <summary>
    /// The damage to report if a rollback now may leave work of this branch committed. Otherwise null.
    /// </summary>
    public DoneEnd? Damage =>
        _hasOwnCommit || (IsEndedByApplication && !_hasSeenEnd) ? DoneEnd.Hazard(OwnCommit) : null;

    public bool IsEndedByApplication => Branch.Stage == BranchStage.Active && _use.Transaction is { } own
        && PostgreSqlDialect.EndBefore(own) is { Code: RefusalCode.WrongState };

    /// <summary>Called before each statement.</summary>
    public void CheckForEnd(object? statement)
    {
        string text = TextOf(statement);
        bool ends = Database.Engine.EndsTransaction(Inner, text);
        if (Database.IsOnePhase)
        {
            // After an early end, the branch's decision would be stored without the work, or after it.
            _hasRefusedEnd |= ends;
            ThrowIfEndWasRefused();
            return;
        }

        ends &= !Branch.IsReadOnly;
        bool isOutside = IsEndedByApplication;
        _hasOwnCommit |= (isOutside && !_hasSeenEnd)
            || ((ends || isOutside) && !CommitsNothing().IsMatch(text));
        _hasSeenEnd = ends;
        if (ends)
        {
            Branch.Lines?.WarnOutside(
                OutsideWarning.EarlyCommit,
                $"A statement in {Database.Name} has COMMIT or ROLLBACK, which ends that database's part of the "
                + "transaction early. The databases then no longer commit together. Remove it, or use "
                + "BeginTransaction, which makes a savepoint. This is logged once.");
        }
    }

    [GeneratedRegex(@"^\s*(ROLLBACK|ABORT|BEGIN|START)\b[^;]*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex CommitsNothing();

    private void ThrowIfEndWasRefused()
    {
        if (_hasRefusedEnd)
        {
            Refusal why = Of(new Refusal(RefusalCode.WrongState,
                "The application's COMMIT or ROLLBACK was not executed, and the transaction can only be rolled back. "
                + "Let Ccr commit and roll back."));
            Branch.Refuse(why);
            throw new XaSessionEndedException(why.Text, new CcrRefusedException(why));
        }
    }
}
