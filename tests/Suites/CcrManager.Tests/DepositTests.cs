using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Ccr.Transport;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>An Enlist in a deposit counts as if it had been sent (SEM-9). The manager's clock stands.</summary>
public sealed class DepositTests : IAsyncLifetime
{
    private static readonly AeTitle Tokyo = AeTitle.Of(NodeName.Parse("tokyo"));
    private static readonly ApplicationBranch[] Branches = [new("orders", new(Tokyo, Suffix.OfInteger(1)), "pid=7")];

    private readonly FakeTimeProvider _time = new();
    private ManagerFixture _manager = null!;
    private RawPeer<SessionMessage> _database = null!;
    private RawPeer<SessionMessage> _client = null!;
    private Deposit _deposit = null!;
    private Enlist _enlist = null!;

    public async Task InitializeAsync()
    {
        _manager = await ManagerFixture.StartAsync("tokyo", options => options.StopTimeoutMs = 0, _time);
        _database = await _manager.SessionAsync(SessionRole.Server);
        await _database.Say(new Register(1, "orders", "database/postgresql", 1, [])).ExpectAsync<Registered>();
        _database.Say(new Found("orders", [], true));
        _client = await _manager.SessionAsync(SessionRole.Client);
        _deposit = Connect();
        Leased leased = await LeaseAsync(_client, _deposit.Key);
        Assert.True(leased.HasDeposit);
        _enlist = new Enlist(new(Tokyo, Suffix.OfCounter(leased.Epoch, (ulong)leased.First)), null, 1_000, Branches);
    }

    public async Task DisposeAsync()
    {
        _deposit.Dispose();
        await _client.DisposeAsync();
        await _database.DisposeAsync();
        await _manager.DisposeAsync();
    }

    [Fact]
    public async Task ItWakesNobodyAndIsReadBeforeTheNextMessage()
    {
        Assert.True(_deposit.TryPut(_enlist));
        Assert.Equal(0, await _manager.Service.Runtime!.LiveAsync());

        _client.SayAll(
            [new Prepared(_enlist.Action, null, Branches), new TransClose(2, _enlist.Action, CloseAnswer.Decided)]);

        Assert.Equal(_enlist.Action, (await _client.ExpectAsync<DoneCommit>()).Action);
    }

    [Fact]
    public async Task TheBranchOfAKilledApplicationIsEnded()
    {
        Assert.True(_deposit.TryPut(_enlist));
        _deposit.Dispose();
        await _client.DisposeAsync();

        Assert.Equal(Branches[0].Branch, (await _database.UntilAsync<BranchMessage>()).Branch);
    }

    [Fact]
    public async Task TheActionOfAStoppedApplicationIsRolledBackAtItsTime()
    {
        Assert.True(_deposit.TryPut(_enlist));
        for (int second = 0; second < 5; second++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await _manager.StatusAsync();
        }

        Assert.Equal(RefusalCode.Timeout, (await _client.ExpectAsync<RolledBack>()).Refusal.Code);
    }

    [Fact]
    public async Task NothingButAnEnlistMayBePutThere()
    {
        Assert.True(_deposit.TryPut(new TransClose(2, _enlist.Action, CloseAnswer.Done)));
        _client.Say(new AskOutcome(3, _enlist.Action));

        RequestRefused refused = await _client.ExpectAsync<RequestRefused>();
        Assert.Contains("Its deposit holds", refused.Refusal.Text, StringComparison.Ordinal);
        await _client.ClosedAsync();
    }

    [Fact]
    public async Task AKeyCountsOnceAndInAnyOrder()
    {
        using Deposit early = Connect(), late = Connect();
        await using var one = await _manager.SessionAsync(SessionRole.Client);
        await using var other = await _manager.SessionAsync(SessionRole.Client);

        Assert.False((await LeaseAsync(one, _deposit.Key)).HasDeposit);
        Assert.True((await LeaseAsync(one, late.Key)).HasDeposit);
        Assert.True((await LeaseAsync(other, early.Key)).HasDeposit);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_900)]
    public void AFullDepositTakesNoMoreAndGivesAllThatItTook(int noteLetters)
    {
        string path = Path.Combine(_manager.Folder, "other.sock");
        using DepositListener listener = DepositListener.Start(path, null)!;
        using Deposit sender = Deposit.TryConnect(path)!, receiver = listener.Claim(sender.Key)!;
        Enlist enlist = _enlist with { Branches = [Branches[0] with { Note = new string('x', noteLetters) }] };
        int put = Enumerable.Range(0, 10_000).TakeWhile(_ => sender.TryPut(enlist)).Count();
        int taken = 0;

        Assert.True(receiver.TryEmpty(_ => ++taken > 0));
        Assert.InRange(put, 10, 9_999);
        Assert.Equal(put, taken);
    }

    private static Task<Leased> LeaseAsync(RawPeer<SessionMessage> client, string key) =>
        client.Say(new LeaseActions(1, 16, 0) { Deposit = key }).ExpectAsync<Leased>();

    private Deposit Connect() => Deposit.TryConnect(_manager.Layout.DepositSocket)!;
}
