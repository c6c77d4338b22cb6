using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>What decides whether a transaction is the victim of a cycle of locks across services.</summary>
/// <param name="Transaction">Its ID.</param>
/// <param name="Began">UTC ticks of its first attempt.</param>
/// <param name="IsCommitting">True if its commit has begun.</param>
internal readonly record struct WaitRank(string Transaction, long Began, bool IsCommitting)
{
    /// <summary>
    /// The chain as the transaction's other parts get it, or null. A chain of a lock passes only transactions that
    /// outrank its origin. So in a cycle it comes back to one member, the youngest that is not committing.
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
