using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;

namespace Ccr.Runtime.SystemTransactions.Enlistment;

/// <summary>
/// A TransactionScope that works in one of Ccr's databases, although Ccr has not joined it. Its drivers must not commit
/// in two phases, because nothing would recover them. .NET asks this enlistment before any driver prepares.
/// </summary>
internal sealed class UnjoinedScope(Transaction scope) : IEnlistmentNotification
{
    private static readonly ConditionalWeakTable<TransactionInformation, UnjoinedScope> Known = [];

    private string? _database, _ownWrite;

    /// <summary>True if .NET would ask these drivers to prepare.</summary>
    public static bool WouldPrepare(Transaction transaction, DriverCount drivers) =>
        drivers.All > (transaction.PromoterType == Guid.Empty ? 1 : 0);

    /// <summary>Called when a driver's connection works in the scope.</summary>
    /// <param name="transaction">The scope's transaction.</param>
    /// <param name="database">The database of Ccr that the error names.</param>
    public static void Guard(Transaction transaction, string database)
    {
        try
        {
            UnjoinedScope known = Of(transaction);
            if (Interlocked.CompareExchange(ref known._database, database, null) is null
                && !AmbientScopes.AcceptsUnrecovered)
            {
                transaction.EnlistVolatile(known, EnlistmentOptions.EnlistDuringPrepareRequired);
            }
        }
        catch (Exception e) when (e is TransactionException or ObjectDisposedException)
        {
            // The transaction has ended.
        }
    }

    /// <summary>Records a write that has missed the scope. It fails the scope only if Ccr joins later.</summary>
    public static void NoteWrite(Transaction transaction, string text)
    {
        try
        {
            Of(transaction)._ownWrite ??= text;
        }
        catch (ObjectDisposedException)
        {
            // The scope has ended.
        }
    }

    public static Refusal? WriteIn(Transaction transaction) =>
        Known.TryGetValue(transaction.TransactionInformation, out UnjoinedScope? known) && known._ownWrite is { } text
            ? new Refusal(RefusalCode.EffectOutside, text)
            : null;

    public void Prepare(PreparingEnlistment preparingEnlistment)
    {
        Exception? why;
        try
        {
            why = MayCommit() ? null : new InvalidOperationException(ErrorMessages.WithoutCcr(_database!));
        }
        catch (Exception e) when (e is TransactionException || XaDialect.IsOfDriver(e))
        {
            why = e; // a callback of the runtime must not throw
        }

        if (why is null)
        {
            preparingEnlistment.Done();
        }
        else
        {
            preparingEnlistment.ForceRollback(why);
        }
    }

    public void Commit(global::System.Transactions.Enlistment enlistment) => enlistment.Done();

    public void Rollback(global::System.Transactions.Enlistment enlistment) => enlistment.Done();

    public void InDoubt(global::System.Transactions.Enlistment enlistment) => enlistment.Done();

    private static UnjoinedScope Of(Transaction transaction) => Known.GetOrAdd(
        transaction.TransactionInformation, static (_, original) => new(original.Clone()), transaction);

    /// <summary>
    /// Connections that have only read are taken out of the commit. A scope that Ccr has joined has its own check.
    /// </summary>
    private bool MayCommit()
    {
        if (scope.PromoterType == ScopeAction.PromoterType || !WouldPrepare(scope, EnlistedDrivers.Count(scope)!.Value))
        {
            return true;
        }

        if (Blocking.Run(new ValueTask<object?>(EnlistedReaders.FindWriterAsync(scope))) is not null
            || EnlistedReaders.TryTake(scope) is not { } readers)
        {
            return false;
        }

        scope.TransactionCompleted += (_, ended) =>
        {
            using (readers)
            {
                if (ended.Transaction!.TransactionInformation.Status == TransactionStatus.Committed)
                {
                    readers.Commit();
                }
            }
        };
        return true;
    }
}
