using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>What the manager's log says of actions that need a person, and of who is turned away.</summary>
internal static partial class NoticeLog
{
    [LoggerMessage(
        60, LogLevel.Warning, "{Action} was {Done} here manually by {Operator}.",
        EventName = "ResolvedManually")]
    public static partial void ByHand(ILogger logger, string action, string done, string @operator);

    [LoggerMessage(
        61, LogLevel.Error,
        "Heuristic damage: {Action} {Outcome}, but not at every participant. {Damages} After repairing the data, run: "
        + "ccrctl forget {Id}", EventName = "HeuristicDamage")]
    public static partial void Damage(ILogger logger, string action, string outcome, string damages, string id);

    [LoggerMessage(62, LogLevel.Warning, "{Operator} says: {Text}.", EventName = "OperatorNote")]
    public static partial void Noted(ILogger logger, string @operator, string text);

    [LoggerMessage(
        63, LogLevel.Warning,
        "Transactions that have waited for other participants for more than a minute: {Count}. The oldest is {Action}, "
        + "{Age} old, {Outcome}. {Why} To list them: ccrctl list. To retry now: ccrctl recover.",
        EventName = "TransactionsWaiting")]
    public static partial void Stuck(
        ILogger logger, long count, string action, string age, string outcome, string why);

    [LoggerMessage(
        64, LogLevel.Information, "No transaction is waiting for other participants any more.",
        EventName = "NoTransactionWaiting")]
    public static partial void Unstuck(ILogger logger);

    [LoggerMessage(
        65, LogLevel.Warning,
        "Transactions that were damaged or quarantined before this start, and need an operator: {Count}. List them "
        + "with ccrctl list --held", EventName = "TransactionsNeedOperator")]
    public static partial void LeftOver(ILogger logger, long count);

    [LoggerMessage(
        66, LogLevel.Warning, "A peer broke the protocol, and its association is ended: {Why}",
        EventName = "AssociationAborted")]
    public static partial void Aborted(ILogger logger, string why);

    [LoggerMessage(67, LogLevel.Warning, "Rejected a session: {Why}", EventName = "SessionRejected")]
    public static partial void TurnedAway(ILogger logger, string why);

    [LoggerMessage(68, LogLevel.Warning, "The records for sequence charts cannot be read: {Why}")]
    public static partial void TraceNotRead(ILogger logger, string why);

    [LoggerMessage(70, LogLevel.Warning, "New transactions are rejected, because {Operator} has drained the node.")]
    public static partial void DrainStarted(ILogger logger, string @operator);

    [LoggerMessage(71, LogLevel.Information, "New transactions are accepted again: {Operator} has ended the drain.")]
    public static partial void DrainCancelled(ILogger logger, string @operator);

    [LoggerMessage(72, LogLevel.Warning, "Node {Node} was retired by {Operator}.")]
    public static partial void PeerRetired(ILogger logger, string node, string @operator);
}
