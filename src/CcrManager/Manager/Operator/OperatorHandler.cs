using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>Answers operators' requests, resets nodes, and releases quarantined transactions (SEM-16).</summary>
internal sealed class OperatorHandler(
    LaneSet lanes, LinkTable links, TraceHandler traces, OpenViews views, RecentRollbacks rollbacks,
    StatusReporter status, HeldActions held, ILogger logger)
{
    /// <summary>Handles an operator's message. Returns false for any other message.</summary>
    public bool Take(Session session, SessionMessage message)
    {
        switch (message)
        {
            case AskStatus ask:
                status.Report(lanes, answer => session.Send(answer with { Reference = ask.Reference }));
                return true;
            case AskActions ask:
                AskActions(session, ask);
                return true;
            case AskOpen ask:
                _ = views.AnswerAsync(session, ask);
                return true;
            case AskRollbacks ask:
                session.Send(new Rollbacks(ask.Reference, rollbacks.Read()));
                return true;
            case AskTrace ask:
                traces.Ask(session, ask);
                return true;
            case ForgetDamage forget when held.Contains(forget.Action):
                Release(session, forget);
                return true;
            case RecoverNow recover:
                Recover(session, recover);
                return true;
            case ResetNode reset:
                Reset(session, reset);
                return true;
            default:
                return false;
        }
    }

    private void AskActions(Session session, AskActions ask) => LaneQuery.Ask(
        lanes,
        (_, core) => (Items: core.Describe(ask.Action, ask.Held, ask.Limit, out int total), Total: total),
        answers =>
        {
            long total = answers.Sum(one => (long)one.Total);
            ActionStatus[] items =
                [.. answers.SelectMany(one => one.Items).OrderByDescending(one => one.AgeMs).Take(ask.Limit)];
            session.Lists.Give(
                session, ask.Reference, items,
                (reference, part, more) => new Actions(reference, total, part) { More = more });
        });

    /// <summary>
    /// Counts the waiting branches before it starts their retry, because a retrying branch is not counted.
    /// </summary>
    private void Recover(Session session, RecoverNow recover) => LaneQuery.Ask(
        lanes,
        (_, core) => core.WaitingToRetry(recover.Action),
        counts =>
        {
            lanes.PostAll(new RecoveryAsked(recover.Action));
            string what = counts.Sum() switch
            {
                0 => "No branch is waiting to retry recovery",
                1 => "One branch is retrying recovery now",
                int several => $"{several} branches are retrying recovery now",
            };
            session.Send(new Accomplished(recover.Reference, what + "; 'ccrctl list' shows what is open."));
        });

    private void Release(Session session, ForgetDamage forget)
    {
        try
        {
            held.Remove(forget.Action);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            session.Refuse(
                forget.Reference, RefusalCode.RetryLater,
                $"The release of {forget.Action} from quarantine could not be saved: {failure.Message}");
            return;
        }

        ManagerLog.HeldReleased(logger, forget.Action.ToString(), forget.Operator);
        session.Send(new Accomplished(
            forget.Reference,
            $"{forget.Action} is no longer quarantined: it resumes at the next start of {links.Self.Node}."));
    }

    private void Reset(Session session, ResetNode reset)
    {
        bool wasRetired = links.Book.Retired.Contains(reset.Node);
        try
        {
            if (!links.Book.Reset(reset.Node))
            {
                session.Refuse(
                    reset.Reference, RefusalCode.UnknownAction, $"{links.Self.Node} does not know a node "
                        + $"{reset.Node}.");
                return;
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            session.Refuse(
                reset.Reference, RefusalCode.RetryLater,
                $"The reset of {reset.Node} could not be saved: {failure.Message}");
            return;
        }

        ManagerLog.NodeReset(logger, reset.Node.Value, reset.Operator);
        session.Send(new Accomplished(
            reset.Reference,
            wasRetired ? $"{reset.Node} is no longer retired at {links.Self.Node}." :
            $"{links.Self.Node} now accepts {reset.Node} with a new log. Transactions that are in doubt with the old "
            + "log stay in doubt until they are resolved."));
    }
}
