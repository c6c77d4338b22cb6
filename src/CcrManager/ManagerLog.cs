using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>Every line that the manager writes to its log for people.</summary>
internal static partial class ManagerLog
{
    [LoggerMessage(
        1, LogLevel.Information, "{Self} is up: peers reach it at {Address}, its own at {Socket}. {Lanes} lanes.",
        EventName = "ManagerStarted")]
    public static partial void Started(ILogger logger, string self, string address, string socket, int lanes);

    [LoggerMessage(
        2, LogLevel.Information, "{Live} log records were live at startup; {Held} transactions are quarantined.",
        EventName = "LogRecovered")]
    public static partial void Recovered(ILogger logger, int live, int held);

    [LoggerMessage(
        3, LogLevel.Information, "{Node} has stopped; {Unfinished} transactions were still in progress.",
        EventName = "ManagerStopped")]
    public static partial void Stopped(ILogger logger, string node, int unfinished);

    [LoggerMessage(
        90, LogLevel.Warning,
        "{Node} has stopped; {Unfinished} transactions were still in progress, and {InDoubt} are in doubt: {Actions}. "
        + "They keep their locks until the node runs again.")]
    public static partial void StoppedInDoubt(ILogger logger, string node, int unfinished, int inDoubt, string actions);

    [LoggerMessage(4, LogLevel.Warning, "The log is near its limit: new transactions are rejected until others have "
        + "ended.")]
    public static partial void LogFull(ILogger logger);

    [LoggerMessage(5, LogLevel.Information, "The log has room again: new transactions are accepted.")]
    public static partial void LogHasRoom(ILogger logger);

    [LoggerMessage(6, LogLevel.Critical, "{Reason}")]
    public static partial void CoreFailed(ILogger logger, string reason, Exception exception);

    [LoggerMessage(7, LogLevel.Critical, "{Reason}")]
    public static partial void LogFailed(ILogger logger, string reason);

    [LoggerMessage(
        8, LogLevel.Critical, "The quarantine of transaction {Action} could not be saved: {Why}",
        EventName = "QuarantineNotSaved")]
    public static partial void HeldNotSaved(ILogger logger, string action, string why);

    [LoggerMessage(
        9, LogLevel.Warning, "Transaction {Action} was released from quarantine by {Operator}.",
        EventName = "QuarantineEnded")]
    public static partial void HeldReleased(ILogger logger, string action, string @operator);

    [LoggerMessage(15, LogLevel.Warning, "{Notice}")]
    public static partial void LogNotice(ILogger logger, string notice);

    [LoggerMessage(10, LogLevel.Debug, "Session begun: {Session}.")]
    public static partial void SessionBegun(ILogger logger, string session);

    [LoggerMessage(11, LogLevel.Debug, "Session ended: {Session}. {Reason}")]
    public static partial void SessionEnded(ILogger logger, string session, string reason);

    [LoggerMessage(12, LogLevel.Warning, "A session broke the protocol and is closed: {Session}. {Why}")]
    public static partial void SessionBroken(ILogger logger, string session, string why);

    [LoggerMessage(16, LogLevel.Warning, "Refused: {Session}. {Why}")]
    public static partial void NotPermitted(ILogger logger, string session, string why);

    [LoggerMessage(13, LogLevel.Information, "Server {Server} has registered, incarnation {Incarnation}.")]
    public static partial void ServerRegistered(ILogger logger, string server, long incarnation);

    [LoggerMessage(14, LogLevel.Warning, "Server {Server} was rejected. {Why}")]
    public static partial void ServerRefused(ILogger logger, string server, string why);

    [LoggerMessage(20, LogLevel.Information, "Up: {Link}.")]
    public static partial void LinkUp(ILogger logger, string link);

    [LoggerMessage(21, LogLevel.Information, "Down: {Link}. {Reason}")]
    public static partial void LinkDown(ILogger logger, string link, string reason);

    [LoggerMessage(24, LogLevel.Warning, "A peer broke the protocol, and its link is closed: {Link}. {Why}")]
    public static partial void LinkBroken(ILogger logger, string link, string why);

    [LoggerMessage(25, LogLevel.Warning, "A peer broke the protocol, and an association is aborted: {Link}. {Why}")]
    public static partial void AssociationBroken(ILogger logger, string link, string why);

    [LoggerMessage(26, LogLevel.Warning, "An announcement from {Peer} was rejected. {Why}")]
    public static partial void AnnouncementRefused(ILogger logger, string peer, string why);

    [LoggerMessage(
        27, LogLevel.Error,
        "The name of {Self} is used twice: {Teller} knows {Other}. Stop the one that runs on a copy of the log.")]
    public static partial void NameTakenTwice(ILogger logger, string self, string teller, string other);

    [LoggerMessage(29, LogLevel.Error, "The list of known nodes could not be saved: {Why}")]
    public static partial void PeersNotSaved(ILogger logger, string why);

    [LoggerMessage(30, LogLevel.Warning, "Node {Node} may use a new log, by order of {Operator}.")]
    public static partial void NodeReset(ILogger logger, string node, string @operator);

    [LoggerMessage(31, LogLevel.Warning, "Events are no longer recorded for sequence charts: {Why}")]
    public static partial void TraceOff(ILogger logger, string why);

    [LoggerMessage(32, LogLevel.Warning, "{Line}", EventName = "ListenerWarning")]
    public static partial void Listener(ILogger logger, string line);

    [LoggerMessage(
        33, LogLevel.Warning,
        "These nodes did not answer at startup: {Nodes}. If this log is an old copy, they may be the only ones that "
        + "can detect it.", EventName = "PeersSilentAtStart")]
    public static partial void NotAllHeard(ILogger logger, string nodes);

    [LoggerMessage(
        40, LogLevel.Warning, "Adopted: {Self}, whose process has ended. It runs here until its transactions are "
            + "finished; {Socket}.", EventName = "LogTakenOver")]
    public static partial void Adopted(ILogger logger, string self, string socket);

    [LoggerMessage(41, LogLevel.Information, "Released the adopted node {Node}.", EventName = "LogReleased")]
    public static partial void GivenUp(ILogger logger, string node);

    [LoggerMessage(
        42, LogLevel.Error, "{Node}, whose process has ended, cannot be adopted; retrying in {RetryMs} ms. {Why}",
        EventName = "TakeoverFailed")]
    public static partial void NotAdopted(ILogger logger, string node, int retryMs, string why);

    [LoggerMessage(43, LogLevel.Error, "The slot {Node} is skipped. {Why}", EventName = "SlotSkipped")]
    public static partial void SlotPassedOver(ILogger logger, string node, string why);

    [LoggerMessage(
        44, LogLevel.Warning,
        "The log in {Root} is {Where}. If it is lost in the middle of a commit, rows stay locked until an operator "
        + "resolves them. Mount a persistent volume at that directory (docker run -v NAME:FOLDER; in Kubernetes a "
        + "StatefulSet's volumeClaimTemplate). If event 1210 says that no database can hold the log, correct that "
        + "instead.", EventName = "LogNotPersistent")]
    public static partial void LogVanishes(ILogger logger, string root, string where);

    [LoggerMessage(34, LogLevel.Warning, "{Line}")]
    public static partial void PeerUnreachable(ILogger logger, string line);

    [LoggerMessage(35, LogLevel.Warning, "{Line}")]
    public static partial void LinkRejected(ILogger logger, string line);

    [LoggerMessage(36, LogLevel.Warning, "{Line}")]
    public static partial void LinkRejectedByPeer(ILogger logger, string line);

    [LoggerMessage(37, LogLevel.Warning, "{Line}")]
    public static partial void OsiAssociationRefused(ILogger logger, string line);

    [LoggerMessage(38, LogLevel.Warning, "{Line}")]
    public static partial void OsiAssociationAborted(ILogger logger, string line);

    [LoggerMessage(39, LogLevel.Warning, "{Line}")]
    public static partial void PartnerBranchRolledBack(ILogger logger, string line);

    [LoggerMessage(45, LogLevel.Warning, "{Line}")]
    public static partial void PartnerBranchEmpty(ILogger logger, string line);

    [LoggerMessage(46, LogLevel.Warning, "A background job has failed, and is repeated: {Job}. {Reason}")]
    public static partial void JobFailed(ILogger logger, string job, string reason);
}
