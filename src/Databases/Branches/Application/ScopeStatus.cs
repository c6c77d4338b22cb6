using System.Transactions;

namespace Ccr.Resources.Xa;

/// <summary>Reads the status of a transaction that other threads may be using.</summary>
internal static class ScopeStatus
{
    /// <summary>
    /// .NET reads the status without the transaction's lock. The read throws while another thread enlists a coordinator
    /// or promotes the transaction. Only an active transaction allows either.
    /// </summary>
    public static TransactionStatus Of(TransactionInformation transaction)
    {
        try
        {
            return transaction.Status;
        }
        catch (TransactionException)
        {
            return TransactionStatus.Active;
        }
    }
}
