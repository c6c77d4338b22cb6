using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using BranchEnd = Ccr.Client.BranchEnd;

namespace Ccr.SystemTransactions.Tests;

/// <summary>An only branch whose database never says whether it has committed.</summary>
internal sealed class SilentBranch(BranchId branch) : IBlockingBranch
{
    private static readonly AloneEnd Unknown = new(null, new Refusal(RefusalCode.AssociationLost, "The line is dead."));

    public string Database => "orders";

    public BranchId Branch { get; } = branch;

    public string Note => "pid=0;xid=0";

    public bool IsReadOnly => false;

    public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => new(true);

    public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) =>
        throw new InvalidOperationException("It is the only one.");

    public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation) => new(BranchEnd.Committed);

    public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => new(BranchEnd.RolledBack);

    public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => new(Unknown);

    public AloneEnd CommitAlone() => Unknown;

    public ValueTask AbandonAsync() => ValueTask.CompletedTask;
}
