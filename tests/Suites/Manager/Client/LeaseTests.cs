using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Tests;

/// <summary>A session may hold only so many blocks of transaction IDs, so it has to give finished ones back.</summary>
public sealed class LeaseTests
{
    private const int Blocks = Limits.LeasesPerSessionMax + 5, BlockSize = 256;

    [Fact]
    public async Task Unknown_outcomes_do_not_use_up_the_leases()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Layout.ManagerSocket);
        for (int block = 0; block < Blocks; block++)
        {
            await using AtomicAction action = await client.BeginAsync();
            action.Add(new LostCommit(action.NewBranch()));
            await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => action.TransCloseAsync());
            await RunEmptyAsync(client, BlockSize);
        }
    }

    [Fact]
    public async Task A_long_transaction_keeps_its_own_lease_and_no_other()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Layout.ManagerSocket);
        await using AtomicAction first = await client.BeginAsync();
        await RunEmptyAsync(client, 3 * BlockSize);
        await using AtomicAction second = await client.BeginAsync();

        await RunEmptyAsync(client, Blocks * BlockSize);

        Assert.Equal(Outcome.Active, (await client.AskOutcomeAsync(first.Id)).Outcome);
        Assert.Equal(Outcome.Active, (await client.AskOutcomeAsync(second.Id)).Outcome);
    }

    private static async Task RunEmptyAsync(CcrClient client, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await (await client.BeginAsync()).DisposeAsync();
        }
    }

    /// <summary>The only branch of its transaction. The response to its COMMIT is lost.</summary>
    private sealed class LostCommit(BranchId id) : IApplicationBranch
    {
        public string Database => "orders";

        public BranchId Branch => id;

        public string Note => "";

        public bool IsReadOnly => false;

        public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => new(true);

        public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) => new(ApplicationVote.NoChange);

        public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation) => new(BranchEnd.HandedOver);

        public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => new(BranchEnd.HandedOver);

        public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => new(new AloneEnd(null, null));

        public ValueTask AbandonAsync() => default;
    }
}
