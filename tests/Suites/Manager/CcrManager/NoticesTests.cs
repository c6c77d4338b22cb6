using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>What needs a person stands in the manager's log.</summary>
public sealed class NoticesTests
{
    private static readonly AeTitle s_tokyo = AeTitle.Of(NodeName.Parse("tokyo"));
    private static readonly AtomicActionId s_action = new(s_tokyo, Suffix.OfCounter(1, 1));
    private static readonly BranchId s_branch = new(s_tokyo, Suffix.OfInteger(1));
    private readonly FakeSurroundings _around = new();
    private readonly FakeCore _core = new((_, _) => { });

    [Fact]
    public void ADecisionByHandAndDamageAreLoggedOnceTheyAreDurable()
    {
        Damage damage = new(
            NodeName.Parse("osaka"), s_branch, DamageKind.Mix, DamageTaken.RolledBack, "by hand\u001b[2J");
        LogDamage record = new(s_action, null, null, Outcome.Committed, [damage], true);
        LaneHost lane = _around.Lane((input, batch) =>
        {
            if (input is Admission)
            {
                batch.Add(new Append(new Heuristic(s_action, s_branch, Decision.Rollback, 0, "ann"), true));
                batch.Add(new Append(record, true));
                batch.Add(new Append(record, false));
            }
        });
        lane.Post(new Admission(null));
        Assert.Empty(_around.Log.Lines());

        lane.Post(new LogForced(3));
        Assert.Collection(
            _around.Log.Lines(),
            line => Assert.Equal("Warning: tokyo:1.1 was rolled back here manually by ann.", line),
            line => Assert.StartsWith(
                "Error: Heuristic damage: tokyo:1.1 is committed, but not at every participant. At osaka: "
                + "by hand\\u001B[2J", line,
                StringComparison.Ordinal));
    }

    [Fact]
    public void WhatWaitsForOthersForMinutesIsLoggedInLongerAndLongerTimesAndItsEndToo()
    {
        StuckWatch watch = Watch();
        Look(watch, TimeSpan.FromSeconds(20));
        Assert.Empty(_around.Log.Lines());

        _core.Waiting.Add(InDoubt());
        Look(watch, TimeSpan.FromMinutes(59)); // lines after 0, 5, 15 and 35 minutes
        Assert.Equal(4, _around.Log.Lines().Length);
        Assert.All(_around.Log.Lines(), line => Assert.StartsWith(
            "Warning: Transactions that have waited for other participants for more than a minute: 1. The oldest is "
            + "tokyo:1.1, 2 min old, in doubt: osaka decides. It cannot be reached.", line, StringComparison.Ordinal));

        _core.Waiting.Add(InDoubt());
        Look(watch, TimeSpan.FromMinutes(1));
        Assert.Contains("more than a minute: 2.", _around.Log.Lines().Last(), StringComparison.Ordinal);

        _core.Waiting.Clear();
        Look(watch, TimeSpan.FromMinutes(10));
        Assert.Equal(
            "Information: No transaction is waiting for other participants any more.", _around.Log.Lines().Last());
        Assert.Equal(6, _around.Log.Lines().Length);
    }

    [Fact]
    public async Task DamageFromBeforeTheStartIsNamedOnce()
    {
        _core.Held.Add(InDoubt() with { State = "Damaged" });
        StuckWatch watch = Watch();
        Look(watch, StuckWatch.Every);
        await _around.Log.WaitForAsync("before this start"); // IsLooking does not cover the query for this line
        Look(watch, TimeSpan.FromHours(1));
        Assert.StartsWith(
            "Warning: Transactions that were damaged or quarantined before this start, and need an operator: 1.",
            Assert.Single(_around.Log.Lines()), StringComparison.Ordinal);
    }

    private static ActionStatus InDoubt() => new(
        s_action, s_branch, NodeName.Parse("osaka"), "Ready/DU", 125_000, Outcome.InDoubt, [], [],
        "It cannot be reached.");

    private StuckWatch Watch()
    {
        LaneSet lanes = new(1, _ => _around.Lane(_core));
        return new StuckWatch(lanes, _around.Time, _around.Log);
    }

    /// <summary>Ticks as the manager does, and waits for the answer to each look.</summary>
    private void Look(StuckWatch watch, TimeSpan time)
    {
        for (TimeSpan past = TimeSpan.Zero; past < time; past += StuckWatch.Every)
        {
            _around.Time.Advance(StuckWatch.Every);
            watch.Tick();
            SpinWait.SpinUntil(() => !watch.IsLooking);
        }
    }
}
