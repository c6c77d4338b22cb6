using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.Client.Tests;

/// <summary>CcrClient.RunAsync commits or throws.</summary>
[Trait("Category", "Integration")]
public sealed class ClientRunTests : IAsyncLifetime
{
    private static readonly string[] Servers = ["tokyo.one"];
    private static readonly CcrRetryOptions Twice = new() { PauseMin = TimeSpan.FromMilliseconds(1), RetriesMax = 2 };

    private readonly FakeResource _resource = new();
    private ManagerFixture _manager = null!;
    private CcrServer _server = null!;
    private CcrClient _client = null!;
    private int _refusals;

    public async ValueTask InitializeAsync()
    {
        _manager = await ManagerFixture.StartAsync("tokyo");
        string socket = _manager.Layout.ManagerSocket;
        _server = CcrServer.Start(
            new() { Name = Servers[0], Kind = "test", Incarnation = 1, ManagerSocket = socket }, _resource);
        await _server.Registered.WaitAsync(FakeManager.Patience);
        _client = await CcrClient.ConnectAsync(socket);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
        await _manager.DisposeAsync();
    }

    [Fact]
    public async Task It_commits_after_a_transient_failure()
    {
        CcrOutcome outcome = await _client.RunAsync(
            Servers, (_, _) => _refusals == 0 ? Refuse(RefusalCode.Deadlock) : Task.CompletedTask, Twice);
        Assert.Equal((true, 1), (outcome.IsCommitted, _refusals));
    }

    [Theory]
    [InlineData(RefusalCode.Resource, 1)]
    [InlineData(RefusalCode.Deadlock, 3)]
    public async Task It_throws_the_last_refusal_of_the_work(RefusalCode code, int runs)
    {
        CcrRolledBackException e = await Assert.ThrowsAsync<CcrRolledBackException>(
            () => _client.RunAsync(Servers, (_, _) => Refuse(code), Twice));
        Assert.Equal((code, runs), (e.Outcome.Refusal!.Code, _refusals));
    }

    [Theory]
    [InlineData("RunAsync")]
    [InlineData("CommitAsync")]
    [InlineData("EnsureCommitted")]
    public async Task A_commit_with_damage_throws_and_is_not_repeated(string way)
    {
        int commits = 0;
        _resource.OnOnePhase = _ => new(new BranchEnd(DoneOutcome.Mix, $"Half of commit {++commits} is missing."));

        CcrDamageException e = await Assert.ThrowsAsync<CcrDamageException>(async () => _ = way switch
        {
            "RunAsync" => await _client.RunAsync(Servers, (_, _) => Task.CompletedTask, Twice),
            "CommitAsync" => await (await _client.TransOpenAsync(Servers)).CommitAsync(),
            _ => (await (await _client.TransOpenAsync(Servers)).TransCloseAsync()).EnsureCommitted(),
        });

        Assert.Contains("Half of commit 1 is missing.", e.Message, StringComparison.Ordinal);
        Assert.Equal((DamageKind.Mix, false, 1), (Assert.Single(e.Damages).Kind, e.IsTransient, commits));
    }

    [Fact]
    public async Task It_throws_if_the_Server_does_not_commit()
    {
        _resource.OnOnePhase = _ => new(new BranchEnd(DoneOutcome.RolledBack, "No money."));
        CcrRolledBackException e = await Assert.ThrowsAsync<CcrRolledBackException>(
            () => _client.RunAsync(Servers, (_, _) => Task.CompletedTask, Twice));
        Assert.Contains("No money.", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_throws_for_a_misspelled_Server_where_CcrRetry_returns_the_rollback()
    {
        string[] misspelled = ["tokio.one"];
        CcrRolledBackException e = await Assert.ThrowsAsync<CcrRolledBackException>(
            () => _client.RunAsync(misspelled, (_, _) => Task.CompletedTask, Twice));
        Assert.Contains("tokio.one", e.Message, StringComparison.Ordinal);
        CcrRetryResult result = await CcrRetry.RunAsync(_client, misspelled, (_, _) => Task.CompletedTask, Twice);
        Assert.False(result.Outcome.IsCommitted);
    }

    private Task Refuse(RefusalCode code)
    {
        _refusals++;
        return Task.FromException(new CcrRefusedException(Names.Refusal(code)));
    }
}
