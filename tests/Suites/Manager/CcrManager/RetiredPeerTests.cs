using Ccr.CcrManager.Health;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Tests;

/// <summary>osaka is retired. That must not hide a commit which another participant still needs.</summary>
public sealed class RetiredPeerTests
{
    [Theory]
    [InlineData(true, "Committing", "node osaka=DC", "node kyoto=I", "server files=Ended")]
    [InlineData(false, "Committing", "node osaka=DC", "node kyoto=DC")]
    [InlineData(false, "Committing", "node osaka=I", "server files=Committing")]
    [InlineData(true, "Ready/DU", "server files=Ended")]
    [InlineData(false, "Ready/DU", "node kyoto=DC")]
    public void A_transaction_is_ignored_only_if_it_waits_for_nobody_else(
        bool isIgnored, string state, params string[] branches)
    {
        NodeName osaka = NodeName.Parse("osaka");
        BranchId id = new(AeTitle.Of(osaka), Suffix.OfCounter(1, 1));
        ActionStatus action = new(
            new AtomicActionId(AeTitle.Of(osaka), Suffix.OfCounter(1, 1)), id, osaka, state, 0, Outcome.Committed,
            [.. branches.Select(one => one.Split('=')).Select(one => new BranchStatus(id, one[0], one[1]))], [], "");

        Assert.Equal(isIgnored, TransactionHealth.AwaitsOnly(action, [osaka]));
    }
}
