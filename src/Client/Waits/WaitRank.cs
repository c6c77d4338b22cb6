using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>The data that decides whether a transaction is the victim of a deadlock across services.</summary>
/// <param name="Transaction">The transaction's ID.</param>
/// <param name="Began">The start of the transaction's first attempt, in UTC ticks.</param>
/// <param name="IsCommitting">True if the transaction's commit has begun.</param>
internal readonly record struct WaitRank(string Transaction, long Began, bool IsCommitting)
{
    /// <summary>
    /// Returns the chain to forward to the transaction's other parts, or null to drop it. A chain of lock waits passes
    /// only through transactions that outrank the one that started it. So in a cycle, only one chain returns to its
    /// origin: that of the youngest transaction that is not committing.
    /// </summary>
    public WaitChain? Pass(WaitChain chain) => chain switch
    {
        { IsOfPool: true } => chain,
        { Steps.Count: 1 } => IsCommitting ? null : chain with { Began = Began },
        _ => IsCommitting || Began < chain.Began
            || (Began == chain.Began && string.CompareOrdinal(Transaction, chain.Steps[0].Transaction) < 0)
                ? chain
                : null,
    };
}
