using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// Which right a session needs for what it says it is, once, and for each order that is not a Client's or Server's
/// daily work (SEM-23). Nothing of an action's way through the manager is asked here.
/// </summary>
internal sealed class SessionRights(SocketAccess access, ILogger logger)
{
    /// <summary>Refuses a hello or an order where the right is missing, in words; false: it may go on.</summary>
    public bool Refuses(Session session, SessionMessage message)
    {
        Rights? needed = NeededFor(message);
        Refusal? refusal = needed is { } right
            ? right == Rights.None ? null : access.Objection(session.Connection, right)
            : new Refusal(
                RefusalCode.NotPermitted,
                $"This manager rejects {Failpoints.KindOf(message)}, because no permission is defined for it.");
        if (refusal is null)
        {
            return false;
        }

        ManagerLog.NotPermitted(logger, session.ToString(), refusal.Text);
        session.Refuse((message as IReferenceMessage)?.Reference ?? 0, refusal.Code, refusal.Text);
        return true;
    }

    /// <summary>The right that a message needs beyond its session's own; null: nobody has thought of it.</summary>
    internal static Rights? NeededFor(SessionMessage message) => message switch
    {
        Hello { Role: SessionRole.Client } => Rights.Begin,
        Hello { Role: SessionRole.Operator } => Rights.Look,
        Hello => Rights.Serve,
        RegisterDatabase { Removal: DatabaseRemoval.Gone } => Rights.Resolve, // it ends promises, and may record damage
        RegisterDatabase { Path.Length: > 0 } => Rights.Own, // code that would run as the manager's user
        RegisterDatabase or ScanDatabases { CopyEvidence: not null } or AskReplicas => Rights.Serve,
        Resolve or ForgetDamage or ResetNode or ResolveOrphan or DrainNode or RetirePeer or RollBackOpen =>
            Rights.Resolve,
        DeclareGone => Rights.Resolve,
        AskOrphans or ScanDatabases or RecoverNow => Rights.Look,
        _ => IsGrantedWithHello(message) || IsManagersOwn(message) ? Rights.None : null,
    };

    /// <summary>The daily work of those who were welcomed as what they are.</summary>
    private static bool IsGrantedWithHello(SessionMessage message) => message
        // Clients, and services that take part in a Client's action
        is TransOpen or TransOpenSub or TransClose or TransRollback or AskOutcome or Acknowledge
        or LeaseActions or Enlist or Prepared or WaitNotice or AskCompletion or AskVotes or OfferDecision
        // Servers
        or Register or Found or Begun or Ready or NoChange or BranchRefused or Done or NodeHealth or OpenReport
        // the Location Server
        or Located
        // operators who look; the rest of a list was granted with its beginning
        or AskStatus or AskActions or AskTrace or AskRest or AskHealth or AskOpen or AskRollbacks;

    /// <summary>What only a manager says: whoever else does breaks the protocol, with any right.</summary>
    private static bool IsManagersOwn(SessionMessage message) => message
        is Welcome or RequestRefused or TransOpenAck or TransOpenSubAck or DoneCommit or RolledBack or OutcomeIs
        or Registered or Begin or Prepare or Commit or CommitOnePhase or RollbackBranch or ForgetBranch or NotMine
        or Locate or Peers or Status or Actions or Trace or Accomplished or Leased or Orphans
        or LogReached or Completions or Rollbacks or OfferAnswered or ReplicaAnswered;
}
