using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>A manager hears of a prepare phase that hangs: a standalone one at once, an embedded one later.</summary>
public sealed class QuietEnlistTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TheManagerHearsOfAHangingFirstPhase(bool isInProcess)
    {
        FakeTimeProvider time = new();
        await using ManagerFixture manager = await ManagerFixture.StartAsync(
            "tokyo", options => (options.TakesOwnProcess, options.StopTimeoutMs) = (isInProcess, 0), time);
        await using var database = await manager.SessionAsync(SessionRole.Server);
        await database.Say(new Register(1, "orders", "database/postgresql", 1, [])).ExpectAsync<Registered>();
        await database.Say(new Register(2, "stock", "database/postgresql", 1, [])).ExpectAsync<Registered>();
        await using CcrClient client =
            await CcrClient.ConnectAsync(manager.Layout.ManagerSocket, new CcrClientOptions { Time = time });
        await using AtomicAction action = await client.OpenAsync();
        TaskCompletionSource<ApplicationVote> vote = new(TaskCreationOptions.RunContinuationsAsynchronously);
        action.Add(new SlowBranch("orders", action.NewBranch(), vote.Task));
        action.Add(new SlowBranch("stock", action.NewBranch(), vote.Task));

        Task<CcrOutcome> closing = action.TransCloseAsync();
        if (isInProcess)
        {
            await manager.StatusAsync();
            Assert.Equal(0, await manager.Service.Runtime!.LiveAsync());
            time.Advance(TimeSpan.FromMilliseconds(200));
        }

        using CancellationTokenSource patience = new(TimeSpan.FromSeconds(30));
        while (await manager.Service.Runtime!.LiveAsync() == 0)
        {
            patience.Token.ThrowIfCancellationRequested();
            await manager.StatusAsync();
        }

        vote.SetResult(ApplicationVote.Ready("pid=7;xid=9"));
        Assert.True((await closing).IsCommitted);
    }

    private sealed record SlowBranch(string Database, BranchId Branch, Task<ApplicationVote> Vote) : IApplicationBranch
    {
        public string Note => "pid=7";

        public bool IsReadOnly => false;

        public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => new(true);

        public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) => new(Vote);

        public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation) => new(BranchEnd.Committed);

        public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => new(BranchEnd.RolledBack);

        public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => new(AloneEnd.Done);

        public ValueTask AbandonAsync() => ValueTask.CompletedTask;
    }
}
