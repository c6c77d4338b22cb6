using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Warns once of a scope that stock drivers commit in two phases without Ccr. Neither the runtime nor the drivers
/// report enlistments, so this is noticed only when EF Core executes a command.
/// </summary>
internal sealed class StockScopes(CcrTransactions owner)
{
    private int _hasWarned;

    public void Executes(DbConnection connection, Transaction scope)
    {
        if (_hasWarned == 0 && EnlistedDrivers.Count(scope) is { All: > 1 }
            && owner.Databases.FirstOrDefault(database => IsTo(database, connection)) is { } known
            && Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            owner.Log(ErrorMessages.WithoutCcr(known.Name));
        }
    }

    /// <summary>Contexts that a test has pointed to its own databases commit in RunAsync as in a scope.</summary>
    public void ExecutesInRun(DbConnection connection, ScopeAction? run)
    {
        if (run is { IsEnlisted: false })
        {
            run.HasOtherContext = run.HasOtherContext || !owner.Databases.Any(database => IsTo(database, connection));
            if (run.HasOtherContext && _hasWarned == 0 && EnlistedDrivers.Count(run.Transaction) is { All: > 1 }
                && Interlocked.Exchange(ref _hasWarned, 1) == 0)
            {
                owner.Log(ErrorMessages.WithoutCcr(connection.Database));
            }
        }
    }

    private static bool IsTo(XaDatabase database, DbConnection connection)
    {
        using DbConnection own = database.Source.CreateConnection();
        return own.DataSource == connection.DataSource && own.Database == connection.Database;
    }
}
