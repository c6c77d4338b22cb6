using System.Data.Common;
using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>Rejects a context's write that would miss its transaction, before EF Core executes it.</summary>
internal sealed partial class StockScopes(CcrTransactions owner)
{
    public void Executes(StockCommand command)
    {
        DbConnection connection = command.Connection;
        if (command.Writes && OptsOut(command) && owner.Databases.Any(database => ConnectsTo(database, connection)))
        {
            WarnIfOutside(command);
        }

        if (command.Writes && !OptsOut(command)
            && TransactionContext.Locate() is WorkPlace.Entered { HasUnclearScope: true } place
            && !IsOfMiddleware(command, place) && !OpenTransaction.HasSession(connection))
        {
            throw new InvalidOperationException(UnclearScope.MessageFor(connection.Database));
        }
    }

    /// <summary>Checks a command in RunAsync, or in a scope that Ccr has joined.</summary>
    public void ExecutesInRun(StockCommand command, ScopeAction? run)
    {
        if (OptsOut(command))
        {
            WarnIfOutside(command);
            return;
        }

        run?.StockContext ??= command.Context;
    }

    /// <summary>
    /// Checks a command where its driver sees no transaction: in an entered one, beside one that is not entered, or in
    /// a task of a failed attempt.
    /// </summary>
    public void ExecutesWithoutScope(StockCommand command)
    {
        DbConnection connection = command.Connection;
        if (!command.Writes || OpenTransaction.HasSession(connection))
        {
            return;
        }

        WorkPlace place = TransactionContext.Locate();
        if (place.FindOpen() is null)
        {
            if (!OptsOut(command) && EscapedWrites.AreWatchedOn(connection)
                && AmbientScopes.Databases.FirstOrDefault(one => ConnectsTo(one, connection)) is { } database)
            {
                EscapedWrites.Check(database.Name);
            }
        }
        else if (OptsOut(command))
        {
            WarnIfOutside(command);
        }
        else if (!IsOfMiddleware(command, place))
        {
            throw new InvalidOperationException(ErrorMessages.ContextWouldMiss(command.Context, connection.Database));
        }
    }

    public static bool TurnsEnlistingOff(string connectionString) => NoEnlistment().IsMatch(connectionString);

    /// <summary>True for middleware's own write, such as an access log. It must not save the endpoint's work.</summary>
    private static bool IsOfMiddleware(StockCommand command, WorkPlace place) =>
        place is WorkPlace.Middleware middleware && !middleware.Request.Contexts.ContainsKey(command.Context);

    /// <summary>Warns if a command writes on a connection that has not enlisted.</summary>
    private void WarnIfOutside(StockCommand command)
    {
        if (command.Writes && !OpenTransaction.HasSession(command.Connection))
        {
            owner.Lines.WarnOutside(
                OutsideWarning.OtherConnection,
                ErrorMessages.ContextOutside(command.Context, command.Connection.Database));
        }
    }

    /// <summary>
    /// True if the connection string turns enlistment off. EF Core's providers for MySQL enlist the connection
    /// themselves, even with AutoEnlist=false.
    /// </summary>
    private static bool OptsOut(StockCommand command) => TurnsEnlistingOff(command.Connection.ConnectionString)
        && !(MySqlNames.ConnectionType.IsNameOf(command.Connection.GetType())
            && command.Scope is { } scope && EnlistedDrivers.Count(scope) is { All: > 0 });

    [GeneratedRegex(@"(^|;)\s*(Auto ?)?Enlist\s*=\s*(false|no)\b", RegexOptions.IgnoreCase)]
    private static partial Regex NoEnlistment();

    private static bool ConnectsTo(XaDatabase database, DbConnection connection)
    {
        using DbConnection own = database.Source.CreateConnection();
        return own.DataSource == connection.DataSource && own.Database == connection.Database;
    }
}
