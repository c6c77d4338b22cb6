namespace Ccr.Sidecar;

/// <summary>What a driver's connection begins with. In all strings, a character stands for one byte.</summary>
/// <param name="Session">The branch's session, or the connection's own.</param>
/// <param name="Settings">The driver's startup parameters.</param>
/// <param name="CancelKey">The process ID and the secret for a cancel request.</param>
/// <param name="Memory">The connection's share of the memory for SQL.</param>
internal sealed record SessionStart(
    SharedSession Session, IReadOnlyDictionary<string, string> Settings, long CancelKey, MemoryBudget.Share Memory);
