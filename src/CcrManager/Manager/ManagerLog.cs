using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>Every line that the manager writes to its log for people.</summary>
internal static partial class ManagerLog
{
    /// <summary>The manager is running.</summary>
    [LoggerMessage(
        1, LogLevel.Information, "{Self} is up: peers reach it at {Address}, its own at {Socket}. {Lanes} lanes.",
        EventName = "ManagerStarted")]
    public static partial void Started(ILogger logger, string self, string address, string socket, int lanes);

    /// <summary>The manager has read its transaction log.</summary>
    [LoggerMessage(
        2, LogLevel.Information, "{Live} log records were live at startup; {Held} transactions are quarantined.",
        EventName = "LogRecovered")]
    public static partial void Recovered(ILogger logger, int live, int held);

    /// <summary>The manager has stopped cleanly.</summary>
    [LoggerMessage(
        3, LogLevel.Information, "{Node} has stopped; {Unfinished} transactions were still in progress.",
        EventName = "ManagerStopped")]
    public static partial void Stopped(ILogger logger, string node, int unfinished);

    /// <summary>The manager has stopped with transactions in doubt.</summary>
    /// <remarks>Start it again. Do not delete or retire the node.</remarks>
    [LoggerMessage(
        90, LogLevel.Warning,
        "{Node} has stopped; {Unfinished} transactions were still in progress, and {InDoubt} are in doubt: {Actions}. "
        + "They keep their locks until the node runs again.")]
    public static partial void StoppedInDoubt(ILogger logger, string node, int unfinished, int inDoubt, string actions);

    /// <summary>New transactions are rejected.</summary>
    /// <remarks>Run <c>ccrctl list</c>. Do not delete log files.</remarks>
    [LoggerMessage(4, LogLevel.Warning, "The log is near its limit: new transactions are rejected until others have "
        + "ended.")]
    public static partial void LogFull(ILogger logger);

    /// <summary>New transactions are accepted again.</summary>
    [LoggerMessage(5, LogLevel.Information, "The log has room again: new transactions are accepted.")]
    public static partial void LogHasRoom(ILogger logger);

    /// <summary>An internal error stops the manager.</summary>
    /// <remarks>Restart it, run <c>ccrctl check</c>, and report the bug. Do not delete its directory.</remarks>
    [LoggerMessage(6, LogLevel.Critical, "{Reason}")]
    public static partial void CoreFailed(ILogger logger, string reason, Exception exception);

    /// <summary>The log cannot be written, or is an old copy. The manager stops.</summary>
    /// <remarks>Run <c>df -h</c>, <c>ccrctl log verify</c>. Do not restore the log from a backup.</remarks>
    [LoggerMessage(7, LogLevel.Critical, "{Reason}")]
    public static partial void LogFailed(ILogger logger, string reason);

    /// <summary>A quarantine was not saved, so the same transaction may stop the next start.</summary>
    /// <remarks>Run <c>df -h</c>. Do not delete the log.</remarks>
    [LoggerMessage(
        8, LogLevel.Critical, "The quarantine of transaction {Action} could not be saved: {Why}",
        EventName = "QuarantineNotSaved")]
    public static partial void HeldNotSaved(ILogger logger, string action, string why);

    /// <summary>An operator has ended a quarantine.</summary>
    /// <remarks>Restart the manager.</remarks>
    [LoggerMessage(
        9, LogLevel.Warning, "Transaction {Action} was released from quarantine by {Operator}.",
        EventName = "QuarantineEnded")]
    public static partial void HeldReleased(ILogger logger, string action, string @operator);

    /// <summary>The start found something unusual in the log, such as a torn write.</summary>
    /// <remarks>Run <c>ccrctl log verify</c>. Do not edit log files.</remarks>
    [LoggerMessage(15, LogLevel.Warning, "{Notice}")]
    public static partial void LogNotice(ILogger logger, string notice);

    /// <summary>A program has connected.</summary>
    [LoggerMessage(10, LogLevel.Debug, "Session begun: {Session}.")]
    public static partial void SessionBegun(ILogger logger, string session);

    /// <summary>A program has disconnected.</summary>
    [LoggerMessage(11, LogLevel.Debug, "Session ended: {Session}. {Reason}")]
    public static partial void SessionEnded(ILogger logger, string session, string reason);

    /// <summary>A local program sent an invalid message, and was disconnected.</summary>
    /// <remarks>Compare its version with <c>ccrctl status</c>.</remarks>
    [LoggerMessage(12, LogLevel.Warning, "A session broke the protocol and is closed: {Session}. {Why}")]
    public static partial void SessionBroken(ILogger logger, string session, string why);

    /// <summary>A user lacks a permission.</summary>
    /// <remarks>Check the setting that it names. Do not open the socket to everybody.</remarks>
    [LoggerMessage(16, LogLevel.Warning, "Refused: {Session}. {Why}")]
    public static partial void NotPermitted(ILogger logger, string session, string why);

    /// <summary>A Server has registered.</summary>
    [LoggerMessage(13, LogLevel.Information, "Server {Server} has registered, incarnation {Incarnation}.")]
    public static partial void ServerRegistered(ILogger logger, string server, long incarnation);

    /// <summary>A Server runs twice, or from old data.</summary>
    /// <remarks>Run <c>ccrctl status</c>, and stop the older copy. Do not raise its incarnation by hand.</remarks>
    [LoggerMessage(14, LogLevel.Warning, "Server {Server} was rejected. {Why}")]
    public static partial void ServerRefused(ILogger logger, string server, string why);

    /// <summary>A link to a peer is up.</summary>
    [LoggerMessage(20, LogLevel.Information, "Up: {Link}.")]
    public static partial void LinkUp(ILogger logger, string link);

    /// <summary>A link has ended.</summary>
    [LoggerMessage(21, LogLevel.Information, "Down: {Link}. {Reason}")]
    public static partial void LinkDown(ILogger logger, string link, string reason);

    /// <summary>A peer sent an invalid message. Its link was closed.</summary>
    /// <remarks>Run <c>ccrctl status</c>, for its version.</remarks>
    [LoggerMessage(24, LogLevel.Warning, "A peer broke the protocol, and its link is closed: {Link}. {Why}")]
    public static partial void LinkBroken(ILogger logger, string link, string why);

    /// <summary>A peer sent an invalid message for one branch.</summary>
    /// <remarks>Run <c>ccrctl status</c>, for its version.</remarks>
    [LoggerMessage(25, LogLevel.Warning, "A peer broke the protocol, and an association is aborted: {Link}. {Why}")]
    public static partial void AssociationBroken(ILogger logger, string link, string why);

    /// <summary>A peer knows another log of a third node.</summary>
    /// <remarks>Run <c>ccrctl status</c> on both. Do not run <c>node reset</c> before you know why.</remarks>
    [LoggerMessage(26, LogLevel.Warning, "An announcement from {Peer} was rejected. {Why}")]
    public static partial void AnnouncementRefused(ILogger logger, string peer, string why);

    /// <summary>Two nodes use this name.</summary>
    /// <remarks>Stop the copy.</remarks>
    [LoggerMessage(
        27, LogLevel.Error,
        "The name of {Self} is used twice: {Teller} knows {Other}. Stop the one that runs on a copy of the log.")]
    public static partial void NameTakenTwice(ILogger logger, string self, string teller, string other);

    /// <summary>The list of peers cannot be written.</summary>
    /// <remarks>Run <c>df -h</c>.</remarks>
    [LoggerMessage(29, LogLevel.Error, "The list of known nodes could not be saved: {Why}")]
    public static partial void PeersNotSaved(ILogger logger, string why);

    /// <summary>An operator has accepted a peer's new log.</summary>
    /// <remarks>Run <c>ccrctl list --held</c>. Do not start the old log again.</remarks>
    [LoggerMessage(30, LogLevel.Warning, "Node {Node} may use a new log, by order of {Operator}.")]
    public static partial void NodeReset(ILogger logger, string node, string @operator);

    /// <summary><c>ccrctl trace</c> gets no more events. Transactions are not affected.</summary>
    /// <remarks>Run <c>df -h</c>.</remarks>
    [LoggerMessage(31, LogLevel.Warning, "Events are no longer recorded for sequence charts: {Why}")]
    public static partial void TraceOff(ILogger logger, string why);

    /// <summary>A connection failed or was rejected, or a certificate expires soon.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(32, LogLevel.Warning, "{Line}", EventName = "ListenerWarning")]
    public static partial void Listener(ILogger logger, string line);

    /// <summary>Some peers could not confirm that this log is the newest.</summary>
    /// <remarks>Run <c>ccrctl check</c>. Do not continue if the directory is from a backup.</remarks>
    [LoggerMessage(
        33, LogLevel.Warning,
        "These nodes did not answer at startup: {Nodes}. If this log is an old copy, they may be the only ones that "
        + "can detect it.", EventName = "PeersSilentAtStart")]
    public static partial void NotAllHeard(ILogger logger, string nodes);

    /// <summary>This process recovers the log of a dead one.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(
        40, LogLevel.Warning, "Adopted: {Self}, whose process has ended. It runs here until its transactions are "
            + "finished; {Socket}.", EventName = "LogTakenOver")]
    public static partial void Adopted(ILogger logger, string self, string socket);

    /// <summary>The recovery of a dead process's log has ended.</summary>
    [LoggerMessage(41, LogLevel.Information, "Released the adopted node {Node}.", EventName = "LogReleased")]
    public static partial void GivenUp(ILogger logger, string node);

    /// <summary>The recovery of a dead process's log cannot start. It is retried.</summary>
    /// <remarks>Run <c>ccrctl check</c>. Do not delete that slot.</remarks>
    [LoggerMessage(
        42, LogLevel.Error, "{Node}, whose process has ended, cannot be adopted; retrying in {RetryMs} ms. {Why}",
        EventName = "TakeoverFailed")]
    public static partial void NotAdopted(ILogger logger, string node, int retryMs, string why);

    /// <summary>A slot's log is damaged or a copy, so another slot is used.</summary>
    /// <remarks>Run <c>ccrctl log verify</c> for that slot. Do not delete it before <c>orphans</c> is empty.</remarks>
    [LoggerMessage(43, LogLevel.Error, "The slot {Node} is skipped. {Why}", EventName = "SlotSkipped")]
    public static partial void SlotPassedOver(ILogger logger, string node, string why);

    /// <summary>On macOS, every local user can connect to the manager's ports.</summary>
    [LoggerMessage(
        47, LogLevel.Information,
        "Every user of this machine can connect to the loopback ports of {Self}, because Ccr identifies users only on "
        + "Linux and Windows. If the machine has other users, call UseCertificate.", EventName = "PortsOpenToUsers")]
    public static partial void PortsOpen(ILogger logger, string self);

    /// <summary>A peer cannot be reached.</summary>
    /// <remarks>Run <c>ccrctl check</c> on that node. Do not retire a node that will come back.</remarks>
    [LoggerMessage(34, LogLevel.Warning, "{Line}")]
    public static partial void PeerUnreachable(ILogger logger, string line);

    /// <summary>This node has rejected a peer.</summary>
    /// <remarks>Run <c>ccrctl status</c> on both. Do not run <c>node reset</c> before you know why.</remarks>
    [LoggerMessage(35, LogLevel.Warning, "{Line}")]
    public static partial void LinkRejected(ILogger logger, string line);

    /// <summary>A peer has rejected this node.</summary>
    /// <remarks>Run <c>ccrctl status</c> on both. Do not run <c>node new-log</c> while the newest log exists.</remarks>
    [LoggerMessage(36, LogLevel.Warning, "{Line}")]
    public static partial void LinkRejectedByPeer(ILogger logger, string line);

    /// <summary>An OSI association was refused.</summary>
    /// <remarks>Compare the partner's settings on both sides.</remarks>
    [LoggerMessage(37, LogLevel.Warning, "{Line}")]
    public static partial void OsiAssociationRefused(ILogger logger, string line);

    /// <summary>An OSI association was aborted.</summary>
    /// <remarks>Run <c>ccrctl check</c>. Do not resolve its branch manually.</remarks>
    [LoggerMessage(38, LogLevel.Warning, "{Line}")]
    public static partial void OsiAssociationAborted(ILogger logger, string line);

    /// <summary>A standard partner's branch was rolled back.</summary>
    /// <remarks>Correct what the message names.</remarks>
    [LoggerMessage(39, LogLevel.Warning, "{Line}")]
    public static partial void PartnerBranchRolledBack(ILogger logger, string line);

    /// <summary>A standard partner began a branch that has no Server here.</summary>
    /// <remarks>Set its <c>Begins</c>.</remarks>
    [LoggerMessage(45, LogLevel.Warning, "{Line}")]
    public static partial void PartnerBranchEmpty(ILogger logger, string line);

    /// <summary>A peer is linked, but new connections to one of its ports fail.</summary>
    /// <remarks>Run <c>ccrctl check</c>. Do not restart a node before it is corrected.</remarks>
    [LoggerMessage(1940, LogLevel.Warning, "A port of {Node} does not work. {Reason}")]
    public static partial void PeerPortFails(ILogger logger, string node, string reason);
}
