using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http.Tests;

/// <summary>A service of an earlier release does not mark its responses, and does not say that it would.</summary>
[Collection("World")]
public sealed class UnmarkedServiceTests(World world)
{
    [Theory]
    [InlineData(200, true)]
    [InlineData(404, true)]
    [InlineData(429, true)]
    [InlineData(408, false)]
    [InlineData(500, false)]
    [InlineData(524, false)]
    public async Task Its_response_is_judged_by_the_status(int status, bool commits)
    {
        string name = world.NewName("osaka");
        CcrServerOptions options = new()
        {
            Name = name,
            Kind = "service",
            Incarnation = 1,
            Addresses = [RequestProof.NewKey()],
            ManagerSocket = world.Osaka.Layout.ManagerSocket,
        };
        await using CcrServer server = CcrServer.Start(options, new NoChange());
        await server.Registered;
        await using Gateways service = await Gateways.StartAsync(new Uri("http://127.0.0.1/")); // forwards nothing
        service.Handle = attempt => Task.FromResult(attempt.Http.Response.StatusCode = status);
        await using AtomicAction action = await world.Osaka.Client.OpenAsync();
        using HttpClient http = new(new CcrActionHandler(name) { InnerHandler = new SocketsHttpHandler() });
        using (CcrAmbient.Enter(action))
        {
            using HttpResponseMessage response = await http.PostAsync(new Uri(service.Addresses[0]), null);
            Assert.Equal(status, (int)response.StatusCode);
        }

        Assert.Equal(commits, (await action.TransCloseAsync()).IsCommitted);
    }

    private sealed class NoChange : IBranchResource
    {
        public ValueTask<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation) =>
            new((Refusal?)null);

        public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
            branch.PrepareAddedAsync(cancellation);

        public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.Committed);

        public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.Committed);

        public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public IReadOnlyList<FoundBranch> Found() => [];
    }
}
