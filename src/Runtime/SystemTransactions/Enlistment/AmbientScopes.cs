using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Client.Escapes;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;
using Microsoft.Extensions.Logging;

namespace Ccr.SystemTransactions;

/// <summary>
/// Tells what sends requests, and what opens connections, which action a TransactionScope is: they look in
/// <see cref="TransactionContext"/>. A scope in which Ccr does not take part yet is joined then: work at a service must
/// not go outside of it in silence.
/// </summary>
internal sealed class AmbientScopes : IScopeActions
{
    private static readonly Lock Change = new();
    private static CcrTransactions[] s_live = [];
    private static bool s_isWatching;

    /// <summary>The databases that were added to any runtime of this process.</summary>
    public static IEnumerable<XaDatabase> Databases => Volatile.Read(ref s_live).SelectMany(one => one.Databases);

    public static bool AcceptsUnrecovered => Array.Exists(Volatile.Read(ref s_live), one => one.AcceptsUnrecovered);

    /// <summary>The tenants whose databases have this name on their servers.</summary>
    public static IEnumerable<XaDatabase> TenantsNamed(string name) =>
        Volatile.Read(ref s_live).Select(one => one.FindTenant?.Invoke(name)).OfType<XaDatabase>();

    public static void Add(CcrTransactions transactions)
    {
        lock (Change)
        {
            s_live = [.. s_live, transactions];
            TransactionContext.Scopes ??= new AmbientScopes();
            if (!s_isWatching)
            {
                s_isWatching = true;
                EfCoreCommands.ReportTo(OnStockCommand, Warn, UsualDriver.EngineOf);
                OutsideRequests.Watch();
                OutsidePublishes.Watch();
                DriverWrites.Watch();
                SavedContexts.Watch();
            }
        }
    }

    public static void Remove(CcrTransactions transactions)
    {
        lock (Change)
        {
            s_live = [.. s_live.Where(one => one != transactions)];
            if (s_live.Length == 0)
            {
                TransactionContext.Scopes = null;
            }
        }
    }

    public AtomicAction? Join(Transaction scope, object? database)
    {
        CcrTransactions[] live = Volatile.Read(ref s_live);
        if (live.Length == 0)
        {
            return null;
        }

        CcrTransactions? owner = Array.Find(live, one => one.Has(scope)) ?? (live.Length == 1 ? live[0] : null)
            ?? (Array.FindAll(live, one => Serves(one, database as XaDatabase)) is [{ } only] ? only : null);
        return owner is null
            ? throw new InvalidOperationException(ErrorMessages.WhichOne)
            : Blocking.Run(owner.ActionAsync(scope));
    }

    public AtomicAction? Find(Transaction scope) => Array.Exists(
        Volatile.Read(ref s_live), one => one.Has(scope) && one.FindScope(scope) is not { IsEnlisted: false })
        ? Join(scope, database: null)
        : null;

    public AtomicAction? FindOpen(Transaction scope)
    {
        foreach (CcrTransactions one in Volatile.Read(ref s_live))
        {
            if (one.FindAction(scope) is { } action)
            {
                return action;
            }
        }

        return null;
    }

    public void Guard(Transaction scope, string database)
    {
        if (FindOpen(scope) is null)
        {
            UnjoinedScope.Guard(scope, database);
        }
    }

    public IEnumerable<AtomicAction> FindSuspended() => SuspendedScopes.Find()
        .SelectMany(static outer => Volatile.Read(ref s_live).Select(one => one.FindAction(outer)))
        .OfType<AtomicAction>();

    private static void OnStockCommand(StockCommand command)
    {
        CcrTransactions[] live = Volatile.Read(ref s_live);
        if (command.Scope is not { } scope)
        {
            live.FirstOrDefault()?.StockScopes.ExecutesWithoutScope(command);
        }
        else if (TransactionContext.Locate() is WorkPlace.HandlerRun)
        {
            live.FirstOrDefault()?.StockScopes.ExecutesInRun(command, run: null);
        }
        else if (Array.Find(live, one => one.Has(scope)) is { } owner)
        {
            owner.StockScopes.ExecutesInRun(command, owner.FindScope(scope));
        }
        else
        {
            Array.ForEach(live, one => one.StockScopes.Executes(command));
        }
    }

    private static void Warn(XaDatabase database, string line)
    {
        CcrTransactions[] live = Volatile.Read(ref s_live);
        (Array.Find(live, one => Serves(one, database)) ?? live.FirstOrDefault())?.Lines
            .Write(LogLevel.Warning, line, OutsideWarning.OtherConnection);
    }

    private static bool Serves(CcrTransactions transactions, XaDatabase? database) => database is not null
        && (transactions.Databases.Contains(database)
            || (DatabaseHost.Of(database)?.Databases is [{ } first, ..] && transactions.Databases.Contains(first)));
}
