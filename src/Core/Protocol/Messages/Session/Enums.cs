namespace Ccr.Protocol.Messages;

/// <summary>What a session's opener is.</summary>
internal enum SessionRole
{
    /// <summary>An application, which opens and closes atomic actions.</summary>
    Client = 0,

    /// <summary>A program that guards a resource.</summary>
    Server = 1,

    /// <summary>The node's Location Server.</summary>
    Location = 2,

    /// <summary>An operator's program, such as ccrctl.</summary>
    Operator = 3,
}

/// <summary>When a commit returns.</summary>
public enum CloseAnswer
{
    /// <summary>After every branch has committed.</summary>
    Done = 0,

    /// <summary>
    /// As soon as the decision is durable. The next statement may not see the changes yet; WhenEndedAsync waits for
    /// them. Heuristic damage is only logged. Disposing of the client waits 5 seconds for such branches, and leaves the
    /// rest to recovery.
    /// </summary>
    Decided = 1,
}

/// <summary>The state of a branch that a Server reports at startup.</summary>
public enum FoundState
{
    /// <summary>Prepared, and undecided.</summary>
    Ready = 0,

    /// <summary>Committed in one phase.</summary>
    Committed = 1,

    /// <summary>Rolled back in one phase.</summary>
    RolledBack = 2,
}

/// <summary>How a Server finished its branch.</summary>
public enum DoneOutcome
{
    /// <summary>Committed.</summary>
    Committed = 0,

    /// <summary>Rolled back.</summary>
    RolledBack = 1,

    /// <summary>Some of it went the other way.</summary>
    Mix = 2,

    /// <summary>It cannot be known.</summary>
    Hazard = 3,

    /// <summary>The owner of an application branch leaves it to the database's Server (SEM-10).</summary>
    HandedOver = 4,
}

/// <summary>A heuristic decision.</summary>
internal enum Decision
{
    /// <summary>Commit.</summary>
    Commit = 0,

    /// <summary>Roll back.</summary>
    Rollback = 1,
}

/// <summary>What an operator wants done with a prepared branch of a database.</summary>
internal enum OrphanDecision
{
    /// <summary>What the log says.</summary>
    AsLogged = 0,

    /// <summary>Commit it by hand.</summary>
    Commit = 1,

    /// <summary>Roll it back by hand.</summary>
    Rollback = 2,
}
