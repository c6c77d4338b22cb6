using System.Transactions;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// A handler's .NET transaction in which other libraries have enlisted, such as a cache. They prepare at the branch's
/// vote, and hear the caller's outcome. As the transaction's delegate, this class is called between those two phases.
/// </summary>
internal sealed class HeldTransaction(BranchContext branch, CommittableTransaction transaction)
    : IPromotableSinglePhaseNotification
{
    private static readonly Guid PromoterType = new("0d7c7f52-3a86-4d0e-8f4b-6f0f3c1b9a44");

    /// <summary>Completes with null after a rollback.</summary>
    private readonly TaskCompletionSource<SinglePhaseEnlistment?> _prepared =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Takes over an active transaction without a durable participant. Call it during a request.</summary>
    public static void Add(BranchContext branch, CommittableTransaction transaction)
    {
        HeldTransaction held = new(branch, transaction);
        transaction.EnlistPromotableSinglePhase(held, PromoterType);
        branch.Held.Enqueue(held);
        _ = held.EndAsync();
    }

    /// <summary>Returns why the branch must roll back, or null.</summary>
    public async Task<Refusal?> PrepareAsync()
    {
        string cause = "";
        try
        {
            IAsyncResult commit = transaction.BeginCommit(null, null);
            if (await Task.WhenAny(_prepared.Task, branch.RollbackOrdered).ConfigureAwait(false) == _prepared.Task)
            {
                if (await _prepared.Task.ConfigureAwait(false) is not null)
                {
                    return null;
                }

                transaction.EndCommit(commit);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            cause = e.GetBaseException().Message;
        }

        return new Refusal(
            RefusalCode.Resource,
            $"A library that has enlisted in a handler of {branch.ServerOptions.Name} has not prepared. {cause}");
    }

    void IPromotableSinglePhaseNotification.Initialize()
    {
    }

    void IPromotableSinglePhaseNotification.SinglePhaseCommit(SinglePhaseEnlistment singlePhaseEnlistment) =>
        _prepared.TrySetResult(singlePhaseEnlistment);

    void IPromotableSinglePhaseNotification.Rollback(SinglePhaseEnlistment singlePhaseEnlistment)
    {
        singlePhaseEnlistment.Aborted();
        _prepared.TrySetResult(null);
    }

    byte[] ITransactionPromoter.Promote() => throw new TransactionPromotionException(
        "A durable resource cannot join the transaction of a service's handler. Open its database through Ccr.");

    private async Task EndAsync()
    {
        bool? hasCommitted = await branch.Fence.OutcomeAsync().ConfigureAwait(false);
        try
        {
            if (!_prepared.Task.IsCompleted)
            {
                transaction.Rollback();
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The participants have prepared meanwhile, or one of them has thrown.
        }

        try
        {
            using (transaction)
            {
                if (await _prepared.Task.ConfigureAwait(false) is { } prepared)
                {
                    // Without its manager, a branch that has voted does not know the outcome.
                    Action tell = hasCommitted == true ? prepared.Committed
                        : hasCommitted == false && branch.Session is { IsLost: false } ? prepared.Aborted
                        : prepared.InDoubt;
                    tell();
                }
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            branch.ServerOptions.Warnings.Warn($"A library has failed at the end of {branch.Action}. {e}");
        }
    }
}
