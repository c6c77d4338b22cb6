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
            object? writer = await EnlistedReaders.FindWriterAsync(transaction).ConfigureAwait(false);
            using EnlistedReaders? readers =
                writer is null && drivers.All > 0 ? EnlistedReaders.TryTake(transaction) : null;
            if (hasDurable || (drivers.All > 0 && readers is null))
            {
                throw new TransactionAbortedException(ErrorMessages.DriverInRun(
                    context: null, writer is null ? null : EnlistedDrivers.NameOfDatabase(writer, databases)));
            }

            readers?.Commit();
            if (hasOthers)
            {
                HeldTransaction.Add(request.Branch, transaction);
                request.HasOtherWork = isHeld = true;
            }
            else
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
