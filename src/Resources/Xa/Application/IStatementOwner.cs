using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>A connection of ours, as its commands and batches see it.</summary>
internal interface IStatementOwner
{
    /// <summary>The connection itself.</summary>
    DbConnection Connection { get; }

    /// <summary>The name of its database at the node.</summary>
    string Name { get; }

    /// <summary>Where a statement is executed now.</summary>
    StatementRoute Route { get; }

    /// <summary>A reader is about to be opened: what the driver is asked for in the place of this.</summary>
    CommandBehavior OpensReader(CommandBehavior asked);

    /// <summary>A command stays with the connection that made it.</summary>
    void ThrowUnlessOwn(DbConnection? connection)
    {
        if (connection is not null && connection != Connection)
        {
            throw new InvalidOperationException(
                $"The command belongs to a managed connection to {Name}: let the other connection create a command of "
                + "its own.");
        }
    }

    /// <summary>The transaction, if it is this connection's or over.</summary>
    DbTransaction? OwnOrThrow(DbTransaction? transaction) =>
        transaction?.Connection is null || transaction.Connection == Connection
            ? transaction
            : throw new InvalidOperationException(
                $"The transaction is one of another connection than the managed one to {Name}.");
}

/// <summary>The session that executes a statement.</summary>
/// <param name="Statements">Lets one statement at a time into it.</param>
/// <param name="Session">The driver's connection.</param>
/// <param name="Transaction">The driver's transaction, where the application has begun one outside a branch.</param>
internal readonly record struct StatementRoute(
    XaStatements Statements, DbConnection Session, DbTransaction? Transaction = null);
