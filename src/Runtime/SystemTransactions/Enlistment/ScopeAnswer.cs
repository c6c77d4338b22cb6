using System.Transactions;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>
/// Tells the runtime how a scope has ended. Foreign code runs within: drivers that enlisted by themselves have their
/// second phase, volatile enlistments theirs, and handlers of TransactionCompleted are called.
/// </summary>
internal sealed class ScopeAnswer(CcrTransactions owner, AtomicAction action, SinglePhaseEnlistment enlistment)
{
    /// <summary>What the runtime was told. Null after an unknown outcome.</summary>
    public CcrOutcome? Outcome { get; private set; }

    public void Ended(CcrOutcome outcome)
    {
        Outcome = outcome;
        if (outcome.IsCommitted)
        {
            Tell(enlistment.Committed);
        }
        else
        {
            // Released programs get this exception from a scope's with GetBaseException, so it stays the innermost.
            Aborted(outcome.Refusal!.Text, new CcrRolledBackException(outcome, hasCause: !action.IsOfScope));
        }
    }

    /// <summary>As the runtime had asked for.</summary>
    public void RolledBack() => Tell(enlistment.Aborted);

    public void Aborted(string why, CcrException? cause = null)
    {
        Outcome ??= CcrOutcome.RolledBack(action.Asked);
        Tell(() => enlistment.Aborted(new TransactionAbortedException(why, cause)));
    }

    /// <summary>Nothing is prepared anywhere; only the database could tell, and it did not (SEM-5).</summary>
    public void InDoubt(CcrOutcomeUnknownException unknown)
    {
        owner.Log(unknown.Message);
        Tell(() => enlistment.InDoubt(unknown));
    }

    /// <summary>It is committed, and not everywhere.</summary>
    public void Damaged(CcrDamageException damage) => Tell(() => enlistment.InDoubt(damage));

    private void Tell(Action answer)
    {
        try
        {
            answer();
        }
        catch (Exception e)
        {
            owner.Log($"A participant of {action.Id} failed when it was told the outcome. {e.Message}");
        }
    }
}
