using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Ends the .NET transaction that has stood for a branch in a handler's RunAsync. Drivers that have enlisted by
/// themselves may only have read. Other participants end with the branch.
/// </summary>
internal static class HandlerEnlistments
{
    /// <summary>Takes the transaction over.</summary>
    /// <exception cref="TransactionAbortedException">The branch must roll back.</exception>
    public static async Task EndAsync(
        CommittableTransaction transaction, TransactionContext.Subordinate request, IEnumerable<XaDatabase> databases)
    {
        bool isHeld = false;
        try
        {
            if (transaction.TransactionInformation.Status != TransactionStatus.Active)
            {
                throw new TransactionAbortedException(
                    ErrorMessages.RolledBackElsewhere, AbruptEnd.WhyAborted(transaction));
            }

            PrivateMembers.RequireForScopes();
            DriverCount drivers = EnlistedDrivers.Count(transaction)!.Value;
            bool hasDurable = transaction.PromoterType != Guid.Empty;
            bool hasOthers = EnlistedDrivers.HasOthers(transaction, drivers);
            if (hasDurable || (drivers.All > 0
                && !(await EnlistedReaders.HaveOnlyReadAsync(transaction).ConfigureAwait(false)
                    && (!hasOthers || EnlistedDrivers.TryRollBackDrivers(transaction)))))
            {
                throw new TransactionAbortedException(
                    ErrorMessages.DriverInHandler(EnlistedDrivers.NameOfDatabase(transaction, databases)));
            }

            // Several connections would prepare branches that nothing recovers, so the disposal rolls them back.
            if (hasOthers)
            {
                HeldTransaction.Add(request.Branch, transaction);
                request.HasOtherWork = isHeld = true;
            }
            else if (drivers is { All: 0 } or { All: 1, Npgsql: 1 })
            {
                await Task.Factory.FromAsync(transaction.BeginCommit, transaction.EndCommit, null)
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            (isHeld ? null : transaction)?.Dispose();
        }
    }
}
