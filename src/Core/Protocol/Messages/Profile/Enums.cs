namespace Ccr.Protocol.Messages;

/// <summary>Why a request was rejected or a transaction rolled back. Later versions may add values.</summary>
public enum RefusalCode
{
    /// <summary>No reason was given.</summary>
    Unspecified = 0,

    /// <summary>The Client, or the superior, asked for rollback.</summary>
    Asked = 1,

    /// <summary>The transaction or a wait timed out.</summary>
    Timeout = 2,

    /// <summary>A deadlock, or a lock timeout. Retry as a new transaction.</summary>
    Deadlock = 3,

    /// <summary>No Server has this name.</summary>
    NoSuchServer = 4,

    /// <summary>The Server disconnected or restarted before it had prepared.</summary>
    ServerLost = 5,

    /// <summary>The node cannot be reached now.</summary>
    NodeUnreachable = 6,

    /// <summary>The connection to the node was lost.</summary>
    AssociationLost = 7,

    /// <summary>This incarnation of the Server never began the branch.</summary>
    NotBegun = 8,

    /// <summary>The transaction's state does not allow this.</summary>
    WrongState = 9,

    /// <summary>There is no record of the transaction, so it was rolled back.</summary>
    UnknownAction = 10,

    /// <summary>The outcome is no longer kept.</summary>
    OutcomeForgotten = 11,

    /// <summary>The transaction would return to a node that it came from.</summary>
    Cycle = 12,

    /// <summary>The tree would be deeper than the limit.</summary>
    TooDeep = 13,

    /// <summary>A limit is reached. The message names it.</summary>
    Limit = 14,

    /// <summary>The log is near its limit.</summary>
    LogFull = 15,

    /// <summary>A manager or a Server has an outdated identity: a lower epoch, or another log.</summary>
    StaleIdentity = 16,

    /// <summary>The branch belongs to another manager.</summary>
    NotMine = 17,

    /// <summary>The request may succeed later.</summary>
    RetryLater = 18,

    /// <summary>The other side broke the protocol.</summary>
    ProtocolError = 19,

    /// <summary>The caller lacks the permission.</summary>
    NotPermitted = 20,

    /// <summary>The resource's own reason, such as a missing file.</summary>
    Resource = 21,

    /// <summary>The transaction is quarantined.</summary>
    Held = 22,

    /// <summary>The node is stopping.</summary>
    Stopping = 23,

    /// <summary>A request to a service may have taken effect outside the transaction. Do not retry the work.</summary>
    EffectOutside = 24,
}

/// <summary>The outcome of a transaction, as the manager knows it.</summary>
public enum Outcome
{
    /// <summary>It is committed.</summary>
    Committed = 0,

    /// <summary>It is rolled back.</summary>
    RolledBack = 1,

    /// <summary>It is prepared, and this node does not know the decision.</summary>
    InDoubt = 2,

    /// <summary>It has not been decided.</summary>
    Active = 3,

    /// <summary>The outcome is no longer kept, or a database may have committed without the manager.</summary>
    Forgotten = 4,
}

/// <summary>The kind of heuristic damage.</summary>
public enum DamageKind
{
    /// <summary>Heuristic mixed: a part of the branch has the opposite outcome.</summary>
    Mix = 0,

    /// <summary>Heuristic hazard: the outcome of the branch cannot be determined.</summary>
    Hazard = 1,
}

/// <summary>Which way a heuristic decision went.</summary>
public enum DamageTaken
{
    /// <summary>It was committed.</summary>
    Committed = 0,

    /// <summary>It was rolled back.</summary>
    RolledBack = 1,

    /// <summary>It cannot be known.</summary>
    Unknown = 2,
}
