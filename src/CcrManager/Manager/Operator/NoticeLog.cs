using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>What the manager's log says of actions that need a person, and of who is turned away.</summary>
internal static partial class NoticeLog
{
    /// <summary>An operator has decided a transaction.</summary>
    /// <remarks>Run <c>ccrctl show ID</c>. Do not decide its other branches differently.</remarks>
    [LoggerMessage(
        60, LogLevel.Warning, "{Action} was {Done} here manually by {Operator}.",
        EventName = "ResolvedManually")]
    public static partial void ByHand(ILogger logger, string action, string done, string @operator);

    /// <summary>Participants may have different outcomes.</summary>
    /// <remarks>Run <c>ccrctl show ID</c>. Do not run <c>forget</c> before the repair.</remarks>
    [LoggerMessage(
        61, LogLevel.Error,
        "Heuristic damage: {Action} {Outcome}, but not at every participant. {Damages} After repairing the data, run: "
        + "ccrctl forget {Id}", EventName = "HeuristicDamage")]
    public static partial void Damage(ILogger logger, string action, string outcome, string damages, string id);

    /// <summary>An operator's command was recorded.</summary>
    /// <remarks>Check that it was intended.</remarks>
    [LoggerMessage(62, LogLevel.Warning, "{Operator} says: {Text}.", EventName = "OperatorNote")]
    public static partial void Noted(ILogger logger, string @operator, string text);

    /// <summary>Transactions have waited for over a minute.</summary>
    /// <remarks>Run <c>ccrctl check</c>. Do not guess their outcomes.</remarks>
    [LoggerMessage(
        63, LogLevel.Warning,
        "Transactions that have waited for other participants for more than a minute: {Count}. The oldest is {Action}, "
        + "{Age} old, {Outcome}. {Why} To list them: ccrctl list. To retry now: ccrctl recover.",
        EventName = "TransactionsWaiting")]
    public static partial void Stuck(
        ILogger logger, long count, string action, string age, string outcome, string why);

    /// <summary>No transaction has waited for over a minute.</summary>
    [LoggerMessage(
        64, LogLevel.Information, "No transaction is waiting for other participants any more.",
        EventName = "NoTransactionWaiting")]
    public static partial void Unstuck(ILogger logger);

    /// <summary>Damage or a quarantine is left from before this start.</summary>
    /// <remarks>Run <c>ccrctl list --held</c>. Do not run <c>forget</c> before the repair.</remarks>
    [LoggerMessage(
        65, LogLevel.Warning,
        "Transactions that were damaged or quarantined before this start, and need an operator: {Count}. List them "
        + "with ccrctl list --held", EventName = "TransactionsNeedOperator")]
    public static partial void LeftOver(ILogger logger, long count);

    /// <summary>A peer sent a message out of order.</summary>
    /// <remarks>Run <c>ccrctl status</c>, for its version.</remarks>
    [LoggerMessage(
        66, LogLevel.Warning, "A peer broke the protocol, and its association is ended: {Why}",
        EventName = "AssociationAborted")]
    public static partial void Aborted(ILogger logger, string why);

    /// <summary>A limit of connections is reached.</summary>
    /// <remarks>Find the program that it names.</remarks>
    [LoggerMessage(67, LogLevel.Warning, "Rejected a session: {Why}", EventName = "SessionRejected")]
    public static partial void TurnedAway(ILogger logger, string why);

    /// <summary>The recorded events cannot be read.</summary>
    /// <remarks>Check the directory <c>trace</c>.</remarks>
    [LoggerMessage(68, LogLevel.Warning, "The records for sequence charts cannot be read: {Why}")]
    public static partial void TraceNotRead(ILogger logger, string why);

    /// <summary>An operator has drained the node.</summary>
    /// <remarks>Run <c>ccrctl drain</c>. Do not switch off before it says that this is safe.</remarks>
    [LoggerMessage(70, LogLevel.Warning, "New transactions are rejected, because {Operator} has drained the node.")]
    public static partial void DrainStarted(ILogger logger, string @operator);

    /// <summary>The drain has ended.</summary>
    [LoggerMessage(71, LogLevel.Information, "New transactions are accepted again: {Operator} has ended the drain.")]
    public static partial void DrainCancelled(ILogger logger, string @operator);

    /// <summary>An operator has retired a peer.</summary>
    /// <remarks>Do the same on the other nodes. Do not start that peer again.</remarks>
    [LoggerMessage(72, LogLevel.Warning, "Node {Node} was retired by {Operator}.")]
    public static partial void PeerRetired(ILogger logger, string node, string @operator);
}
