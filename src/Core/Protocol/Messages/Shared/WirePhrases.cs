namespace Ccr.Protocol.Messages;

/// <summary>
/// Text that released programs compare with, although it travels in fields for people. It is part of the protocol, and
/// must never be reworded (docs/internals/WIRE.md). Do not add to it: new behavior gets a refusal code or a field.
/// </summary>
internal static class WirePhrases
{
    /// <summary>In the refusal of a database registration: the manager does not know the kind.</summary>
    public const string UnknownKind = "is no kind of database";

    /// <summary>In the refusal of a database registration: the manager needs the name of a driver.</summary>
    public const string NoDriver = "no driver of its own";

    /// <summary>After <see cref="About"/> in a line of a scan's result: the database could not be scanned.</summary>
    public const string NotScanned = "not scanned.";

    /// <summary>The state of a quarantined transaction.</summary>
    public const string HeldState = "Held";

    /// <summary>The state of a finished transaction whose heuristic damage is recorded.</summary>
    public const string DamagedState = "Damaged";

    /// <summary>The state of a finished transaction whose outcome is kept for its Client.</summary>
    public const string EndedState = "Ended";

    /// <summary>Precedes a node's name in the sender and receiver of a trace event.</summary>
    public const string ManagerLabel = "manager ";

    /// <summary>Precedes a node's name in the status of a branch at that node.</summary>
    public const string NodeLabel = "node ";

    /// <summary>
    /// Begins a line of a scan's result. It also begins a not-permitted refusal of a registration if the database has
    /// denied access, and not the manager.
    /// </summary>
    public static string About(string database) => $"{database}: ";
}
