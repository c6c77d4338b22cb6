using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Tells what sends requests, and what opens connections, which action a TransactionScope is: they look in
/// <see cref="CcrAmbient"/>. A scope in which Ccr does not take part yet is joined then: work at a service must not go
/// outside of it in silence.
/// </summary>
internal static class AmbientScopes
{
    private static readonly Lock Change = new();
    private static CcrTransactions[] s_live = [];
    private static bool s_isSource;

    public static void Add(CcrTransactions transactions)
    {
        lock (Change)
        {
            s_live = [.. s_live, transactions];
            if (!s_isSource)
            {
                s_isSource = true;
                OpenTransaction.FindSuspended = FindSuspended;
                CcrAmbient.AddSource(static () => Find(null));
                XaActions.ActionOfScope = Find;
                XaActions.BegunActionOfScope = FindBegun;
                EfCoreCommands.ReportTo(OnStockCommand, Warn);
            }
        }
    }

    public static void Remove(CcrTransactions transactions)
    {
        lock (Change)
        {
            s_live = [.. s_live.Where(one => one != transactions)];
        }
    }

    private static IEnumerable<object> FindSuspended() => SuspendedScopes.Find()
        .SelectMany(static outer => Volatile.Read(ref s_live).Select(one => one.FindAction(outer))).OfType<object>();

    private static void OnStockCommand(StockCommand command)
    {
        CcrTransactions[] live = Volatile.Read(ref s_live);
        if (command.Scope is not { } scope)
        {
            live.FirstOrDefault()?.StockScopes.WarnIfOutside(command);
        }
        else if (Array.Find(live, one => one.Has(scope)) is { } owner)
        {
            owner.StockScopes.ExecutesInRun(command, owner.FindScope(scope));
        }
        else
        {
            Array.ForEach(live, one => one.StockScopes.Executes(command, scope));
        }
    }

    private static void Warn(XaDatabase database, string line)
    {
        CcrTransactions[] live = Volatile.Read(ref s_live);
        (Array.Find(live, one => Serves(one, database)) ?? live.FirstOrDefault())?.Log(line);
    }

    private static bool Serves(CcrTransactions transactions, XaDatabase? database) => database is not null
        && (transactions.Databases.Contains(database)
            || (DatabaseHost.Of(database)?.Databases is [{ } first, ..] && transactions.Databases.Contains(first)));

    private static AtomicAction? FindBegun() =>
        Transaction.Current is { } scope && Array.Exists(
            Volatile.Read(ref s_live), one => one.Has(scope) && one.FindScope(scope) is not { IsEnlisted: false })
            ? Find(null)
            : null;

    private static AtomicAction? Find(XaDatabase? database)
    {
        CcrTransactions[] live = Volatile.Read(ref s_live);
        if (live.Length == 0 || Transaction.Current is not { } transaction)
        {
            return null;
        }

        CcrTransactions? owner = Array.Find(live, one => one.Has(transaction)) ?? (live.Length == 1 ? live[0] : null)
            ?? (Array.FindAll(live, one => Serves(one, database)) is [{ } only] ? only : null);
        return owner is null
            ? throw new InvalidOperationException(ErrorMessages.WhichOne)
            : Blocking.Run(owner.ActionAsync(transaction));
    }
}
