using System.Transactions;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions.Tests;

/// <summary>Two threads of one scope may open their first connections at the same time.</summary>
public sealed class ScopeStatusTests
{
    [Fact]
    public void A_transaction_is_active_while_its_coordinator_enlists()
    {
        using CommittableTransaction transaction = new();
        TransactionInformation information = transaction.TransactionInformation;
        JoinedBranch branch = new(null!, transaction);
        List<TransactionStatus?> seen = [];

        transaction.EnlistPromotableSinglePhase(
            new Coordinator(() => seen.AddRange([ScopeStatus.Of(information), branch.Status])), Guid.NewGuid());
        transaction.Rollback();

        Assert.Equal([TransactionStatus.Active, TransactionStatus.Active], seen);
        Assert.Equal(TransactionStatus.Aborted, ScopeStatus.Of(information));
    }

    private sealed class Coordinator(Action whileEnlisting) : IPromotableSinglePhaseNotification
    {
        public void Initialize() => whileEnlisting();

        public byte[] Promote() => throw new NotSupportedException();

        public void Rollback(SinglePhaseEnlistment singlePhaseEnlistment) => singlePhaseEnlistment.Aborted();

        public void SinglePhaseCommit(SinglePhaseEnlistment singlePhaseEnlistment) => singlePhaseEnlistment.Committed();
    }
}
