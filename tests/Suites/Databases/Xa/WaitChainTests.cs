using System.Text;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Xa.Tests;

/// <summary>The search for cycles across services. "12" says that transaction 1 waits for transaction 2.</summary>
public sealed class WaitChainTests
{
    [Theory]
    [InlineData("12 21", "", "2")]
    [InlineData("12 23 31", "", "3")]
    [InlineData("13 32 21", "", "3")]
    [InlineData("12 23 31", "3", "2")]
    [InlineData("12 21", "12", "")]
    [InlineData("12 23 34", "", "")]
    [InlineData("12 21 31 41 43", "", "2")]
    [InlineData("12 21 34 43", "", "24")]
    [InlineData("12 21 24 43 32", "", "2")]
    [InlineData("11", "", "1")]
    public void Each_cycle_loses_its_youngest_active_transaction(string waits, string committing, string victims)
    {
        Rounds rounds = new(committing);

        Assert.Equal(victims, rounds.Run(waits, 20));
    }

    [Fact]
    public void Waits_that_never_existed_together_are_no_cycle()
    {
        Rounds rounds = new();

        // The chain of 3 comes back, but 2 has stopped waiting before 1 has begun to wait for it.
        rounds.Run("31 23", 2);

        Assert.Equal("", rounds.Run("31 12", 20));
    }

    [Fact]
    public void A_cycle_counts_only_if_two_laps_have_the_same_steps()
    {
        ChainedWait wait = new(1, isPool: false);
        WaitChain Back(long through) =>
            Assert.Single(wait.ChainsOf("a", "x")) with { Steps = [new("a", "x", 1), new("b", "y", through)] };
        WaitChain first = Back(through: 2);

        wait.Observe([first]);
        wait.Observe([first]);
        Assert.Null(wait.Cycle);
        wait.Observe([Back(through: 3)]);
        Assert.Null(wait.Cycle);
        wait.Observe([Back(through: 3)]);

        Assert.StartsWith(
            "Deadlock across services: a waits in x for b; b waits in y for a. a is the victim",
            ChainedWait.Describe(wait.Cycle!));
    }

    [Fact]
    public void A_cycle_through_a_pool_is_found_by_the_pool_alone()
    {
        Rounds rounds = new(pools: "1");

        Assert.Equal("1", rounds.Run("12 23 31", 20));
    }

    [Fact]
    public void Reports_stay_within_their_limits()
    {
        ChainedWait wait = new(0, isPool: false);
        wait.Observe(Enumerable.Range(1, 100).Select(n => new WaitChain(
            [.. Enumerable.Repeat(new WaitStep("t", "p", n), n % 2 == 0 ? 1 : Limits.WaitStepsMax)], false, n, n)));

        WaitReport report = new(1, ChainedWait.Select(wait.ChainsOf(new string('t', 500), new string('p', 500))));

        Assert.Equal(Limits.WaitChainsMax, report.Chains.Count);
        Assert.True(report.IsWithinLimits);
        Assert.False((report with { Chains = [new([], false, 0, 0)] }).IsWithinLimits);
    }

    [Fact]
    public void Chains_reach_the_sessions_that_are_queued_behind_a_waiter()
    {
        WaitChain chain = new([new("t", "p", 1)], false, 2, 0);

        ILookup<string, WaitChain> reached =
            SessionChain.ByWaiter([new("h", chain)], [new("a", "h"), new("b", "a"), new("a", "b"), new("c", "other")]);

        Assert.Equal(["a", "b"], reached.Select(one => one.Key).Order());
        Assert.All(reached, chains => Assert.Equal([chain], chains));
    }

    [Fact]
    public void Published_chains_and_the_lines_of_version_1_do_not_disturb_each_other()
    {
        SessionOwner[] owners = [new("7:3/9", true, new(5, "shop-r1:1.2", false))];
        WaitChain chain = new([new("shop-r1:1.2", "a w 5 a b", 11), new("t", "", 12)], false, 5, 1);
        SessionChain[] chains = [new("8:4/1", chain)];
        byte[] content = [.. SessionOwner.Format(owners), .. SessionChain.Format(chains)];

        Assert.EndsWith("\n2\t8:4/1\tl\t5\t1\t11\tshop-r1:1.2\ta w 5 a b\t12\tt\t", Encoding.UTF8.GetString(content));
        Assert.Equal(owners, SessionOwner.Parse(content));
        Assert.Equal(chains, SessionChain.Parse(content));
        Assert.Empty(SessionChain.Parse([.. "2\ts\tl\t5\t1\n2\ts\tl\t5\t1\t1\tt\n3\ts\tl\t5\t1\t1\tt\tp"u8]));
        Assert.InRange(SessionChain.Format(Enumerable.Repeat(chains[0], 1_000)).Length, 4_000, 4_096);
    }

    /// <summary>Each transaction waits in one process, and holds its locks in another. 1 is the oldest.</summary>
    private sealed class Rounds(string committing = "", string pools = "")
    {
        private readonly SortedSet<char> _ended = [];
        private Dictionary<char, ChainedWait> _waits = [];
        private ILookup<char, WaitChain> _reported = Array.Empty<WaitChain>().ToLookup(_ => ' ');

        /// <summary>Returns the transactions that have found a cycle. Each stops waiting when it has.</summary>
        public string Run(string waits, int rounds)
        {
            for (; rounds > 0; rounds--)
            {
                ILookup<char, char> holders =
                    waits.Split(' ').Where(one => !_ended.Contains(one[0])).ToLookup(one => one[0], one => one[1]);
                _waits = holders.ToDictionary(one => one.Key, one => _waits.GetValueOrDefault(one.Key)
                    ?? new ChainedWait(one.Key, pools.Contains(one.Key, StringComparison.Ordinal)));
                foreach ((char waiter, ChainedWait wait) in _waits)
                {
                    wait.Observe(holders[waiter].SelectMany(holder => _reported[holder]));
                    _ = wait.Cycle is not null && _ended.Add(waiter);
                }

                _reported = (
                    from one in _waits
                    let isCommitting = committing.Contains(one.Key, StringComparison.Ordinal)
                    let rank = new WaitRank($"{one.Key}", one.Key, isCommitting)
                    from chain in one.Value.ChainsOf($"{one.Key}", "db").Select(rank.Pass).OfType<WaitChain>()
                    select (one.Key, chain)).ToLookup(one => one.Key, one => one.chain);
            }

            return string.Concat(_ended);
        }
    }
}
