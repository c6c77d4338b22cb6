using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <content>
/// Deciding is a separate capability, <see cref="IDecisionStore"/>. A program's own dialect gets it through the two
/// public members here.
/// </content>
public abstract partial class XaDialect
{
    /// <summary>True where <see cref="DecisionTable"/> works: it can decide for others (ADR 0012).</summary>
    public virtual bool CanDecide => false;

    /// <summary>
    /// Commits the transaction of a connection together with its row in <see cref="DecisionTable"/>, in one round trip.
    /// </summary>
    /// <exception cref="NotSupportedException">It cannot decide (<see cref="CanDecide"/>).</exception>
    public virtual Task<OnePhaseResult> DecideAsync(
        DbConnection connection, Guid action, DriverUse use = default, CancellationToken cancel = default) =>
        throw new NotSupportedException($"{Product} cannot decide for other databases.");

    /// <summary>Returns where a database of this kind keeps decisions, or null if it keeps none.</summary>
    /// <param name="make">Creates a closed connection to the database.</param>
    internal virtual IDecisionStore? DecisionsOf(Func<DbConnection> make) =>
        CanDecide
            ? new PostgreSqlDecisions((connection, key, use, cancel) => new(DecideAsync(connection, key, use, cancel)))
            : null;
}
