using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Client.Tests;

/// <summary>
/// A call past a limit of the protocol fails alone. Each test ends with the commit of another transaction, which has
/// been open on the same connections of the Client and the Server.
/// </summary>
[Trait("Category", "Integration")]
public sealed class BadCallTests : IAsyncLifetime
{
    private const string Name = "tokyo.one", NameLimit = "1 to 64 bytes", TextLimit = "4096";
    private static readonly string LongName = new('é', 33), LongText = new('x', 4_097);

    private readonly FakeResource _resource = new();
    private ManagerFixture _manager = null!;
    private CcrServer _server = null!;
    private CcrClient _client = null!;
    private AtomicAction _other = null!;

    private CcrServerOptions Options =>
        new() { Name = Name, Kind = "test", Incarnation = 1, ManagerSocket = _manager.Layout.ManagerSocket };

    public async ValueTask InitializeAsync()
    {
        _manager = await ManagerFixture.StartAsync("tokyo");
        _server = CcrServer.Start(Options, _resource);
        await _server.Registered.WaitAsync(FakeManager.Patience);
        _client = await CcrClient.ConnectAsync(_manager.Layout.ManagerSocket);
        _other = await _client.TransOpenAsync([Name]);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
        await _manager.DisposeAsync();
    }

    [Fact]
    public async Task A_request_of_a_Client_past_a_limit_is_rejected_with_that_limit()
    {
        await RejectedAsync(NameLimit, () => _client.TransOpenAsync([Name, LongName]));
        await RejectedAsync(NameLimit, () => _client.TransOpenAsync([""]));
        await RejectedAsync("10000", () => _client.TransOpenAsync([.. Enumerable.Repeat(Name, 10_001)]));
        await RejectedAsync(NameLimit, () => _client.RegisterDatabaseAsync(new("", "postgresql", "Host=db")));
        await RejectedAsync(TextLimit, () => _client.RegisterDatabaseAsync(new("orders", "postgresql", LongText)));
        await RejectedAsync(NameLimit, () => _other.TransOpenSubAsync(LongName));
        await RejectedAsync(NameLimit, () => _other.RequestContextAsync(""));
        await RejectedAsync("0 to 1", () => _other.TransCloseAsync((CloseAnswer)7));
        await Assert.ThrowsAsync<ArgumentNullException>(() => _client.TransOpenAsync([Name, null!]));
        await CommitOtherAsync();
    }

    [Fact]
    public async Task A_rejected_Server_leaves_a_transaction_unknown_to_the_manager()
    {
        await using AtomicAction action = await _client.BeginAsync(TimeSpan.FromMinutes(1));
        await RejectedAsync(NameLimit, () => action.TransOpenSubAsync(LongName));
        Assert.True(action.AtManager.IsUnknown);
        await action.CommitAsync();
        await CommitOtherAsync();
    }

    [Fact]
    public async Task The_response_to_the_longest_list_of_unknown_Servers_fits_a_frame()
    {
        string[] names = [.. Enumerable.Range(0, 10_000).Select(i => $"{i:D64}")];
        CcrRefusedException e = await Assert.ThrowsAsync<CcrRefusedException>(() => _client.TransOpenAsync(names));
        Assert.Contains(names[0], e.Message, StringComparison.Ordinal);
        await CommitOtherAsync();
    }

    [Fact]
    public async Task A_Server_may_be_named_as_often_as_a_list_allows()
    {
        CcrServerOptions options = Options with { Name = new string('n', 64), Addresses = ["tcp:example.org:7400"] };
        await using CcrServer server = CcrServer.Start(options, new FakeResource());
        await server.Registered.WaitAsync(FakeManager.Patience);
        await using AtomicAction action = await _client.TransOpenAsync([.. Enumerable.Repeat(options.Name, 10_000)]);
        await action.CommitAsync();
        await CommitOtherAsync();
    }

    [Theory]
    [InlineData(65, 1, 1, NameLimit)]
    [InlineData(6, 4_097, 1, TextLimit)]
    [InlineData(6, 4_096, 300, "1048576")]
    public async Task Enlisted_branches_past_a_limit_roll_back_their_own_transaction(
        int nameBytes, int noteBytes, int count, string limit)
    {
        await using AtomicAction action = await _client.TransOpenAsync([Name]);
        for (int i = 0; i < count; i++)
        {
            action.Add(new Enlisted(action.NewBranch(), new string('d', nameBytes), new string('n', noteBytes)));
        }

        AssertLimit(limit, Assert.Throws<CcrRefusedException>(action.EnlistBranches));
        AssertLimit(limit, await Assert.ThrowsAsync<CcrRolledBackException>(() => action.CommitAsync()));
        await CommitOtherAsync();
    }

    [Fact]
    public async Task A_vote_with_too_long_a_note_rolls_back_its_own_transaction()
    {
        await using CcrServer database = CcrServer.Start(
            Options with { Name = "orders", Kind = "database/test" }, new FakeResource());
        await database.Registered.WaitAsync(FakeManager.Patience);
        await using AtomicAction action = await _client.TransOpenAsync([Name]);
        action.Add(new Enlisted(action.NewBranch(), "orders", "") { VoteNote = LongText });
        AssertLimit(TextLimit, await Assert.ThrowsAsync<CcrRolledBackException>(() => action.CommitAsync()));
        await CommitOtherAsync();
    }

    [Fact]
    public async Task A_request_of_a_Server_past_a_limit_is_rejected_with_that_limit()
    {
        Assert.True(_server.TryEnter(_other.Id, 1, out BranchRequest? request, out _));
        using (request)
        {
            BranchContext branch = request.Branch;
            await RejectedAsync(NameLimit, () => branch.TransOpenSubAsync(LongName));
            Enlisted database = new(branch.NewBranch(), "", "");
            AssertLimit(NameLimit, Assert.Throws<CcrRefusedException>(() => branch.Add(database)));
        }

        await CommitOtherAsync();
    }

    [Theory]
    [InlineData(-1, "No.", null)]
    [InlineData(1, "No.", "")]
    [InlineData(1, null, null)]
    public async Task A_malformed_refusal_of_a_resource_ends_only_its_branch(int code, string? text, string? service)
    {
        _resource.OnBegin = _ => new(new Refusal((RefusalCode)code, text!) { OverloadedService = service });
        CcrRefusedException e = await Assert.ThrowsAsync<CcrRefusedException>(
            () => _client.TransOpenAsync([Name]).WaitAsync(FakeManager.Patience));
        Assert.Contains(text ?? "", e.Message, StringComparison.Ordinal);
        await CommitOtherAsync();
    }

    [Theory]
    [InlineData(DoneOutcome.HandedOver)]
    [InlineData((DoneOutcome)9)]
    public async Task A_resource_is_asked_again_after_an_outcome_that_a_Server_cannot_report(DoneOutcome outcome)
    {
        int calls = 0;
        _resource.OnOnePhase = _ => new(++calls == 1 ? new BranchEnd(outcome, "") : BranchEnd.Committed);
        await using AtomicAction action = await _client.TransOpenAsync([Name]);
        await action.CommitAsync().WaitAsync(TimeSpan.FromSeconds(20));
        Assert.Equal(2, calls);
        await CommitOtherAsync();
    }

    [Fact]
    public async Task Options_past_a_limit_are_rejected_at_the_start()
    {
        foreach ((string limit, CcrServerOptions options) in ((string, CcrServerOptions)[])
        [
            (NameLimit, Options with { Name = LongName }),
            (TextLimit, Options with { Kind = LongText }),
            (TextLimit, Options with { Addresses = [LongText] }),
            (TextLimit, Options with { Program = LongText }),
        ])
        {
            ArgumentException e = Assert.Throws<ArgumentException>(() => CcrServer.Start(options, _resource));
            Assert.Contains(limit, e.Message, StringComparison.Ordinal);
        }

        CcrClientOptions named = new() { Program = LongText };
        await RejectedAsync(TextLimit, () => CcrClient.ConnectAsync(Options.ManagerSocket, named));
        await RejectedAsync(NameLimit, () => ServerAddress.FindAsync(_manager.Layout.LocationSocket, LongName));
        await CommitOtherAsync();
    }

    private static async Task RejectedAsync(string limit, Func<Task> call) =>
        AssertLimit(limit, await Assert.ThrowsAsync<CcrRefusedException>(call));

    private static void AssertLimit(string limit, CcrException error)
    {
        Assert.Contains(limit, error.Message, StringComparison.Ordinal);
        Assert.False(error.IsTransient);
    }

    private async Task CommitOtherAsync() =>
        Assert.Null((await _other.TransCloseAsync().WaitAsync(FakeManager.Patience)).Refusal);

    private sealed record Enlisted(BranchId Branch, string Database, string Note) : IApplicationBranch
    {
        public string VoteNote { get; init; } = "";

        public bool IsReadOnly => false;

        public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => new(true);

        public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) =>
            new(ApplicationVote.Ready(VoteNote));

        public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation) => new(BranchEnd.Committed);

        public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => new(BranchEnd.RolledBack);

        public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask AbandonAsync() => default;
    }
}
