using System.Data.Common;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>A command that EF Core executes on a driver's connection during a transaction.</summary>
/// <param name="Connection">The connection.</param>
/// <param name="Scope">Null where drivers see no transaction, as in an entered action.</param>
/// <param name="Context">The class of the DbContext.</param>
/// <param name="Writes">False for a query.</param>
internal readonly record struct StockCommand(DbConnection Connection, Transaction? Scope, string Context, bool Writes);

/// <summary>
/// Sees the commands that EF Core executes on a driver's connection, through its diagnostic events. A context that was
/// given <see cref="XaDatabase.Source"/> writes outside the current transaction, which gets one warning. The data
/// source cannot detect that itself, because it is of the driver's class, and plain SQL on it is meant to run outside
/// the transaction.
/// </summary>
internal sealed class EfCoreCommands : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private const string EfCore = "Microsoft.EntityFrameworkCore";
    private const string Executing = $"{EfCore}.Database.Command.CommandExecuting";

    private static readonly ConditionalWeakTable<DbDataSource, XaDatabase> Sources = [];
    private static readonly ConditionalWeakTable<XaDatabase, object?> Warned = [];
    private static readonly Lazy<IDisposable> Subscription =
        new(static () => DiagnosticListener.AllListeners.Subscribe(new EfCoreCommands()));

    private static volatile Action<StockCommand>? s_inScope;
    private static volatile Action<XaDatabase, string>? s_warn;
    private static volatile Func<DbConnection, ISessionDialect?>? s_engineOf;

    /// <summary>
    /// Watches a database's data source. Call it if Ccr, and not the application, has turned off the source's
    /// enlisting.
    /// </summary>
    public static void Guard(XaDatabase database)
    {
        Sources.AddOrUpdate(database.Source, database);
        _ = Subscription.Value;
    }

    /// <summary>Sets the callback for commands on other connections, and the callback that logs warnings.</summary>
    public static void ReportTo(
        Action<StockCommand> inScope, Action<XaDatabase, string> warn, Func<DbConnection, ISessionDialect?> engineOf)
    {
        (s_engineOf, s_inScope, s_warn) = (engineOf, inScope, warn);
        _ = Subscription.Value;
    }

    /// <inheritdoc/>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == EfCore)
        {
            value.Subscribe(this, static name => name == Executing); // the subscription ends with the listener
        }
    }

    /// <inheritdoc/>
    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Key != Executing
            || EfCoreNames.CommandConnection.ValueOf(value.Value)
                is not (DbConnection connection and not IStatementOwner)
            || !TryGetScope(out Transaction? scope))
        {
            return;
        }

        if (DriverTraits.SourceOf(connection) is { } source && Sources.TryGetValue(source, out XaDatabase? database))
        {
            if (TransactionContext.Locate().IsActive && Writes(value.Value, database.Engine, connection)
                && !IsBranchSession(database, connection) && Warned.TryAdd(database, null))
            {
                Warn(database);
            }
        }
        else if (scope is not null || TransactionContext.Locate().FindOpen() is not null || EscapedWrites.AreWatched)
        {
            string context = EfCoreNames.Context.ValueOf(value.Value)?.GetType().Name ?? "DbContext";
            bool writes = Writes(value.Value, s_engineOf?.Invoke(connection), connection);
            s_inScope?.Invoke(new StockCommand(connection, scope, context, writes));
        }
    }

    /// <inheritdoc/>
    public void OnCompleted()
    {
    }

    /// <inheritdoc/>
    public void OnError(Exception error)
    {
    }

    /// <summary>False between a scope's Complete and Dispose, where no work joins it any more.</summary>
    private static bool TryGetScope(out Transaction? scope)
    {
        try
        {
            scope = TransactionContext.Locate().DriverScope;
            return true;
        }
        catch (InvalidOperationException)
        {
            scope = null;
            return false;
        }
    }

    private static void Warn(XaDatabase database)
    {
        string line = $"A DbContext has written through the Source of {database.Name} during a transaction. That "
            + "write is not managed by Ccr. To make it part of the transaction, register the context with UseCcr of "
            + "the package Ccr.EntityFrameworkCore. If it is meant so, use TransactionScopeOption.Suppress. "
            + "This is logged once.";
        if (s_warn is { } warn)
        {
            warn(database, line);
        }
        else
        {
            TransactionContext.Locate().Find()?.Lines.WarnOutside(OutsideWarning.OtherConnection, line);
        }
    }

    private static bool Writes(object? command, ISessionDialect? engine, DbConnection session) =>
        $"{EfCoreNames.CommandSource.ValueOf(command)}" is var source
        && source != EfCoreNames.LinqQuery.Name && source != EfCoreNames.SqlQuery.Name
        && source != EfCoreNames.ValueGenerator.Name && source != EfCoreNames.Migrations.Name
        && (EfCoreNames.Command.ValueOf(command) is not DbCommand { CommandText: var sql }
            || SqlVerbs.Writes(sql, engine?.ScannersFor(sql, session) ?? StandardScanner.Instance.Alone) != false);

    /// <summary>
    /// True for <see cref="XaConnection.Inner"/> and the copies of it that the application has borrowed.
    /// </summary>
    private static bool IsBranchSession(XaDatabase database, DbConnection connection) =>
        TransactionContext.Locate().Find()?.Find(database.Name) is XaBranch own
        && DriverTraits.BackendOf(own.Connection.Inner) == DriverTraits.BackendOf(connection);
}
