using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Health.Tests;

/// <summary>ccrctl check of a store gives the answer that a replica's own check gives.</summary>
[Needs("postgres")]
public sealed class StoreReportTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task An_unconfirmed_commit_of_a_living_replica_comes_and_goes()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        Running shop = await StartApplicationAsync(
            ["Ccr:Application=shop", "Ccr:LogDatabase=orders", .. await DatabaseAsync(server, "orders")]);
        string socket = new NodeLayout(shop.Data).ManagerSocket;
        SlowCommit slow = new();
        await using CcrServer first = Serve("first"), second = Serve("second");
        await Task.WhenAll(first.Registered, second.Registered).WaitAsync(Running.Limit);
        await using CcrClient client = await CcrClient.ConnectAsync(socket);
        await using AtomicAction action = await client.TransOpenAsync(["first", "second"]);
        Assert.True((await action.TransCloseAsync(CloseAnswer.Decided)).IsCommitted);

        string text = await BecomesAsync("WARNING orders: unconfirmed");
        Assert.Matches($"unconfirmed at shop-r1\n  At shop-r1 on .*{action.Id}.*\n  Run: .* list", text);
        slow.End.SetResult(BranchEnd.Committed);
        await BecomesAsync("OK orders");

        CcrServer Serve(string name) => CcrServer.Start(
            new CcrServerOptions { Name = name, Kind = "test", Incarnation = 1, ManagerSocket = socket }, slow);

        async Task<string> BecomesAsync(string start)
        {
            string seen = "";
            await Running.WaitAsync(
                async () => (seen = await CheckAsync(server.ConnectionString("orders")))
                    .StartsWith(start, StringComparison.Ordinal),
                () => $"{start} in {seen}");
            return seen;
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_server_without_a_free_connection_gets_advice()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await server.ExecuteAsync("CREATE ROLE watcher LOGIN CONNECTION LIMIT 0");

        string text = await CheckAsync($"{server.ConnectionString()};Username=watcher");

        Assert.Matches("(?s)^UNKNOWN.*53300.*pg_stat_activity.*max_connections", text);
    }

    private static async Task<string> CheckAsync(string store)
    {
        using StringWriter text = new();
        await Ccrctl.CommandLine.RunAsync(
            ["check", "--store", store], new Ccrctl.Terminal(text, text, TextReader.Null, interactive: false), default);
        return text.ToString();
    }

    private sealed class SlowCommit : IBranchResource
    {
        public TaskCompletionSource<BranchEnd> End { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchVote.Ready);

        public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) =>
            new(End.Task.WaitAsync(cancellation));

        public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
            CommitAsync(branch, cancellation);

        public IReadOnlyList<FoundBranch> Found() => [];
    }
}
