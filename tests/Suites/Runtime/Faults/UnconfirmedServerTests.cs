using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using BranchEnd = Ccr.Client.BranchEnd;
using BranchVote = Ccr.Client.BranchVote;

namespace Ccr.Runtime.Tests;

/// <summary>A transaction has a database, and a Server that is slow to confirm its commit.</summary>
[Trait("Category", "Integration")]
[Needs("Linux")]
public sealed class UnconfirmedServerTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_commit_returns_as_unconfirmed_and_its_callback_waits(bool joinsLater)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        TaskCompletionSource<BranchEnd> confirmation = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CcrServer bank = CcrServer.Start(
            new CcrServerOptions
            {
                Name = "bank",
                Kind = "test",
                Incarnation = 1,
                ManagerSocket = Path.Combine(ccr.NodeFolder, "manager.sock"),
            },
            new Bank(confirmation.Task));
        await bank.Registered.WaitAsync(Wait.Limit);
        await using AtomicAction action = await ccr.Client.TransOpenAsync(joinsLater ? [] : ["bank"]);
        if (joinsLater)
        {
            await action.TransOpenSubAsync("bank");
        }

        TaskCompletionSource called = new(TaskCreationOptions.RunContinuationsAsynchronously);
        action.AfterCommit(called.SetResult);
        await InsertAsync(await action.OpenAsync(ccr.Database("orders")), 1);

        CcrOutcome outcome = await action.CommitAsync().WaitAsync(Wait.Limit);

        bool wasCalledEarly = called.Task.IsCompleted;
        confirmation.SetResult(BranchEnd.Committed);
        Assert.True(outcome is { IsCommitted: true, IsUnconfirmed: true, Damages: [] });
        Assert.False(wasCalledEarly);
        await called.Task.WaitAsync(Wait.Limit);
        await AssertEndedAsync(1, isThere: true, orders);
    }

    private sealed class Bank(Task<BranchEnd> confirmation) : IBranchResource
    {
        public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchVote.Ready);

        public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) =>
            new(confirmation);

        public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public IReadOnlyList<FoundBranch> Found() => [];
    }
}
