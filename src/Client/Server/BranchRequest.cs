namespace Ccr.Client;

/// <summary>
/// A request that is running in a branch of this Server. <see cref="CcrServer.TryEnter"/> creates it. Dispose of it
/// before responding: the branch cannot be prepared while a request is running.
/// </summary>
public sealed class BranchRequest : IDisposable
{
    private readonly BranchSlot _slot;
    private int _left;

    internal BranchRequest(BranchSlot slot) => _slot = slot;

    /// <summary>The request's branch.</summary>
    public BranchContext Branch => _slot.Context;

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _left, 1) == 0)
        {
            _slot.Leave();
        }
    }
}
