using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.SystemTransactions;

/// <summary>Describes heuristic damage: a branch whose outcome differs from that of its scope.</summary>
public sealed class CcrDamagedEventArgs(AtomicActionId action, bool isCommitted, IReadOnlyList<Damage> damages)
    : EventArgs
{
    /// <summary>The ID of the scope's transaction.</summary>
    public AtomicActionId Action { get; } = action;

    /// <summary>True if the other branches committed.</summary>
    public bool IsCommitted { get; } = isCommitted;

    /// <summary>The damaged branches.</summary>
    public IReadOnlyList<Damage> Damages { get; } = damages;
}
