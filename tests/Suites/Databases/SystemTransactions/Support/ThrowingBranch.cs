using Ccr.Client;
using Ccr.Protocol.Names;
using BranchEnd = Ccr.Client.BranchEnd;

namespace Ccr.SystemTransactions.Tests;

/// <summary>A branch that breaks its word: it throws whatever it is asked.</summary>
internal sealed class ThrowingBranch(BranchId branch) : IApplicationBranch
{
    public string Database => "orders";

    public BranchId Branch { get; } = branch;

    public string Note => "pid=0;xid=0";

    public bool IsReadOnly => false;

    public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => throw Broken;

    public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) => throw Broken;

    public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation) => throw Broken;

    public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => throw Broken;

    public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => throw Broken;

    public ValueTask AbandonAsync() => throw Broken;

    private static NotSupportedException Broken => new("this driver is broken");
}
