using Ccr.Protocol.Messages;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <content>A transaction that was ended early by SQL that Ccr does not see.</content>
internal sealed partial class TwoPhaseBranch
{
    private const string OwnCommit = "the application has ended the transaction with its own COMMIT or ROLLBACK. Some "
        + "of its work may be committed, so check the data.";

    private bool _hasEndedEarly;

    /// <summary>
    /// The damage to report if a rollback now may leave work of this branch committed. Otherwise null.
    /// </summary>
    public DoneEnd? Damage => CheckForEarlyEnd() is null ? null : DoneEnd.Hazard(OwnCommit);

    /// <summary>True if the server rejects the session's writes after a rollback.</summary>
    public bool IsWriteGuarded { get; private set; }

    /// <summary>A pooler would give the read-only session to others.</summary>
    private bool NeedsWriteGuard => Database.Sessions is { IsLent: true, Pins: false } && !Branch.IsReadOnly;

    /// <summary>
    /// Called before a library gets the session. The guard must precede BEGIN, so a branch that has sent nothing yet
    /// begins again.
    /// </summary>
    public async Task GuardWritesAsync()
    {
        Database.Sessions.IsLent = true;
        if (!IsWriteGuarded && NeedsWriteGuard && DriverTraits.IsBeginPending(Inner) && _use.Transaction is { } own)
        {
            await own.DisposeAsync().ConfigureAwait(false);
            await BeginAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    public void NoteEarlyEnd() => _hasEndedEarly = true;

    /// <summary>Returns why the branch cannot go on, or null. A later BEGIN does not change the result.</summary>
    public Refusal? CheckForEarlyEnd()
    {
        _hasEndedEarly |= Branch.Stage == BranchStage.Active && _use.Transaction is { } own
            && PostgreSqlDialect.EndBefore(own) is { Code: RefusalCode.WrongState };
        return _hasEndedEarly ? Branch.Of(PostgreSqlDialect.OverBefore) : null;
    }
}
