using Ccr.Sidecar.PostgreSql.Machine;

namespace Ccr.Sidecar;

/// <summary>What a driver's connection begins with. In all strings, a character stands for one byte.</summary>
/// <param name="Session">The branch's session, or the connection's own.</param>
/// <param name="Settings">The driver's startup parameters.</param>
/// <param name="CancelKey">The process ID and the secret for a cancel request.</param>
/// <param name="Memory">The connection's share of the memory for SQL.</param>
/// <param name="Routines">What the database's routines do with settings.</param>
internal sealed record SessionStart(
    SharedSession Session, IReadOnlyDictionary<string, string> Settings, long CancelKey, MemoryBudget.Share Memory,
    RoutineCatalog Routines)
{
    /// <summary>True for a connection to a read replica, which cannot write in a branch either.</summary>
    public bool IsOfReplica { get; init; }

    /// <summary>The server's process for <see cref="Session"/>.</summary>
    public int ProcessId => (int)(CancelKey >> 32);
}
