using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Tests;

/// <summary>Actions of which one of their own databases decides (ADR 0012): what is said of them, to whom.</summary>
public sealed class DecidingActionTests : IAsyncLifetime
{
    private FakeManager _manager = null!;
    private CcrClient _client = null!;
    private FakeSession _session = null!;

    public async ValueTask InitializeAsync()
    {
        _manager = Start();
        _client = await CcrClient.ConnectAsync(_manager.Socket, new CcrClientOptions { Time = new FakeTimeProvider() });
        _session = await _manager.AcceptAsync();
        Task<AtomicAction> opening = _client.OpenAsync().AsTask();
        LeaseActions lease = await _session.ExpectAsync<LeaseActions>();
        _session.Say(new Leased(lease.Reference, 1, 65_536, lease.Count));
        await ProveAsync(await opening);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _manager.DisposeAsync();
    }

    [Fact]
    public async Task The_manager_hears_nothing_of_it()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (Party decider, Party other) = Add(action);
        Assert.True((await action.TransCloseAsync()).IsCommitted);
        Assert.Equal(["decide"], decider.Calls);
        Assert.Equal(["prepare", "commit"], other.Calls);
        await _client.DisposeAsync();
        await foreach (SessionMessage said in _session.Received.Reader.ReadAllAsync())
        {
            Assert.False(said is IActionMessage about && about.Action.Equals(action.Id), $"{said}");
        }
    }

    [Fact]
    public async Task A_refusal_of_the_other_rolls_back_both()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (Party decider, Party other) = Add(action);
        other.Vote = ApplicationVote.Refused(new Refusal(RefusalCode.Resource, "No."));
        Assert.False((await action.TransCloseAsync()).IsCommitted);
        Assert.Equal(["rollback"], decider.Calls);
    }

    [Fact]
    public async Task Without_a_change_in_the_other_the_decider_commits_alone()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (Party decider, Party other) = Add(action);
        other.Vote = ApplicationVote.NoChange;
        Assert.True((await action.TransCloseAsync()).IsCommitted);
        Assert.Equal(["commit alone"], decider.Calls);
    }

    [Fact]
    public async Task What_nobody_can_tell_is_unknown_and_left_to_the_manager()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (Party decider, Party other) = Add(action);
        decider.Decision = new AloneEnd(null, null);
        CcrOutcomeUnknownException unknown =
            await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => action.TransCloseAsync());
        Assert.Equal("orders", unknown.Database);
        Assert.DoesNotContain("rollback", other.Calls);
        Assert.Equal(other.Branch, Assert.Single((await SaidOfAsync<Enlist>(action)).Branches).Branch);
        Assert.Equal(DoneOutcome.HandedOver, (await SaidOfAsync<Done>(action)).Outcome);
        await SaidOfAsync<TransRollback>(action);
    }

    [Theory]
    [InlineData(DoneOutcome.RolledBack, false, false)] // it waited for the decision: there was none
    [InlineData(DoneOutcome.Committed, false, true)] // the manager had carried the decision out
    [InlineData(DoneOutcome.RolledBack, true, null)] // gone, and its database cannot tell
    public async Task Without_a_decision_it_is_rolled_back_only_if_the_other_was_still_there(
        DoneOutcome end, bool wasGone, bool? committed)
    {
        await using AtomicAction action = await _client.OpenAsync();
        (Party decider, Party other) = Add(action);
        decider.Decision = new AloneEnd(false, null) { IsPresumed = true };
        other.RollbackEnd = new BranchEnd(end, "") { WasGone = wasGone };
        if (committed is null)
        {
            await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => action.TransCloseAsync());
        }
        else
        {
            Assert.Equal(committed, (await action.TransCloseAsync()).IsCommitted);
        }
    }

    [Fact]
    public async Task A_commit_whose_answer_is_lost_is_the_managers()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (_, Party other) = Add(action);
        other.CommitEnd = BranchEnd.HandedOver;
        Assert.True((await action.TransCloseAsync()).IsCommitted);
        await SaidOfAsync<Enlist>(action);
        // By its number the manager finds out whether a branch that is gone was committed, or lost in a failover.
        Assert.Equal(other.Vote.Note, Assert.Single((await SaidOfAsync<Prepared>(action)).Branches).Note);
        await SaidOfAsync<TransClose>(action);
        Assert.Equal(DoneOutcome.HandedOver, (await SaidOfAsync<Done>(action)).Outcome);
    }

    [Fact]
    public async Task What_goes_against_the_decision_is_the_managers_to_keep()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (_, Party other) = Add(action);
        other.CommitEnd = new BranchEnd(DoneOutcome.RolledBack, "An administrator undid it.");
        CcrOutcome outcome = await action.TransCloseAsync();
        Assert.True(outcome.IsCommitted);
        Assert.Equal(DamageTaken.RolledBack, Assert.Single(outcome.Damages).Taken);
        await SaidOfAsync<Enlist>(action);
        await SaidOfAsync<Prepared>(action);
        await SaidOfAsync<TransClose>(action); // as if it decided itself: without that it would be no damage
        Assert.Equal((DoneOutcome.RolledBack, other.CommitEnd.Text), EndOf(await SaidOfAsync<Done>(action)));
    }

    [Fact]
    public async Task What_somebody_committed_against_a_rollback_too()
    {
        await using AtomicAction action = await _client.OpenAsync();
        (Party decider, Party other) = Add(action);
        decider.Decision = new AloneEnd(false, null);
        other.RollbackEnd = new BranchEnd(DoneOutcome.Committed, "An administrator committed it.");
        Assert.Single((await action.TransCloseAsync()).Damages);
        await SaidOfAsync<Enlist>(action);
        Assert.Equal((DoneOutcome.Committed, other.RollbackEnd.Text), EndOf(await SaidOfAsync<Done>(action)));
        await SaidOfAsync<TransRollback>(action);
    }

    private static (DoneOutcome, string) EndOf(Done done) => (done.Outcome, done.Text);

    /// <summary>The first action over the databases is the manager's: so it is known that it knows them.</summary>
    private async Task ProveAsync(AtomicAction action)
    {
        Add(action);
        Task<CcrOutcome> closing = action.TransCloseAsync();
        Assert.Equal(2, (await _session.ExpectAsync<Enlist>()).Branches.Count);
        await _session.ExpectAsync<Prepared>();
        TransClose close = await _session.ExpectAsync<TransClose>();
        _session.Say(new DoneCommit(close.Reference, action.Id, []));
        Assert.True((await closing).IsCommitted);
    }

    /// <summary>The next message about this action, past what rides along of the first one.</summary>
    private async Task<T> SaidOfAsync<T>(AtomicAction action)
        where T : SessionMessage
    {
        SessionMessage said = await _session.NextAsync();
        while (said is not IActionMessage about || !about.Action.Equals(action.Id))
        {
            said = await _session.NextAsync();
        }

        return Assert.IsType<T>(said);
    }

    private static FakeManager Start() => new();

    private static (Party Decider, Party Other) Add(AtomicAction action)
    {
        Party decider = new("orders", action.NewBranch()), other = new("stock", action.NewBranch());
        action.Add(decider);
        action.Add(other);
        return (decider, other);
    }

    private sealed class Party(string database, BranchId id) : IDecidingBranch
    {
        public List<string> Calls { get; } = [];

        public CallName? Call { get; set; }

        public ApplicationVote Vote { get; set; } = ApplicationVote.Ready("pid=1;xid=2");

        public AloneEnd Decision { get; set; } = AloneEnd.Done;

        public BranchEnd CommitEnd { get; set; } = BranchEnd.Committed;

        public BranchEnd RollbackEnd { get; set; } = BranchEnd.RolledBack;

        public string Database => database;

        public BranchId Branch => id;

        public string Note => "pid=1;xid=0";

        public bool IsReadOnly => false;

        public bool DecidesFor(IApplicationBranch other) => database == "orders";

        public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => new(true);

        public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) => Called("prepare", Vote);

        public ValueTask<AloneEnd> DecideAsync(CancellationToken cancellation) => Called("decide", Decision);

        public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation) => Called("commit", CommitEnd);

        public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => Called("rollback", RollbackEnd);

        public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) =>
            Called("commit alone", AloneEnd.Done);

        public ValueTask AbandonAsync() => default;

        private ValueTask<T> Called<T>(string what, T answer)
        {
            Calls.Add(what);
            return new(answer);
        }
    }
}
