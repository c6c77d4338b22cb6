using System.Globalization;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar.Messages;

/// <summary>A transaction's branch in the database of the messages.</summary>
internal sealed class SendingBranch
{
    private readonly CcrRuntime _ccr;
    private readonly LentSession _session;
    private readonly Action<string> _committed;
    private volatile bool _hasSent, _hasBegunCall;
    private volatile string _action = "";

    /// <param name="ccr">The runtime, in whose current transaction the branch is.</param>
    /// <param name="parts">The outbox.</param>
    /// <param name="connection">The branch's connection.</param>
    /// <param name="session">The branch's session.</param>
    /// <param name="committed">Gets the transaction's description after its commit, if it has called ccr.send.</param>
    public SendingBranch(
        CcrRuntime ccr, MessagingParts parts, XaConnection connection, LentSession session, Action<string> committed)
    {
        (_ccr, _session, _committed) = (ccr, session, committed);
        TransactionContext context = TransactionContext.Locate().Join()!;
        session.Shared.NoteRoutines = Note;

        // A trigger can send too, so this does not depend on what the sidecar has seen.
        (context as TransactionContext.Root)?.Action.AtManager.HasMessages = true;
        connection.AddFinalStatement(() => session.Shared.HasSnapshot
            ? SendFunctions.Bind(parts.Jobs!.Table, _action = $"{parts.Outbox!.Actions.Of(context)}")
            : null);
    }

    /// <summary>True if ccr.begin_call has made this key in the branch's session. A pooler hides the process.</summary>
    public bool HasBegunCall(string key) => _hasBegunCall && Guid.TryParseExact(key, "D", out _)
        && (_session.Shared.HasPooler
            || key.EndsWith(_session.ProcessId.ToString("x8", CultureInfo.InvariantCulture), StringComparison.Ordinal));

    private void Note(string[] routines)
    {
        _hasBegunCall |= routines.Contains(SendFunctions.BeginCall);
        if (!_hasSent && routines.Contains(SendFunctions.Send))
        {
            _hasSent = true;
            Savepoint.Outside(() => _ccr.AfterCommit(() => _committed(_action)));
        }
    }
}
