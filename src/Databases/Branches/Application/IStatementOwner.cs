using System.Data;
using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>A connection of ours, as its commands and batches see it.</summary>
internal interface IStatementOwner
{
    /// <summary>The connection itself.</summary>
    DbConnection Connection { get; }

    /// <summary>The name of its database at the node.</summary>
    string Name { get; }

    /// <summary>True if it never works within another connection's transaction, nor another within its own.</summary>
    bool IsStrict => false;

    /// <summary>Its settings in the branch that it has joined; null for the branch's own connection.</summary>
    ConnectionSettings? Settings => null;

    /// <summary>The settings that follow it into another session; null if it has only one.</summary>
    LastingSettings? Lasting => null;

    /// <summary>The engine and the session of its statements outside any branch; null if Ccr reads none.</summary>
    (ISessionDialect Engine, DbConnection Session)? Outside => null;

    /// <summary>A statement with these effects has succeeded.</summary>
    void Executed(SettingEffects effects)
    {
    }

    /// <summary>Called in the turn of a statement that runs outside any branch. It may reject the statement.</summary>
    ValueTask BeforeOutsideAsync(SqlScript statement, SettingEffects? effects, bool blocks) => default;

    /// <summary>Where a statement is executed now. Throws if that would be the wrong transaction.</summary>
    StatementRoute RouteFor(ManagedStatement statement);

    /// <summary>A reader is about to be opened: what the driver is asked for in the place of this.</summary>
    CommandBehavior OpensReader(CommandBehavior asked);

    /// <summary>True for every connection object that stands for this one.</summary>
    bool Is(DbConnection connection) => connection == Connection;
}

/// <summary>The session that executes a statement.</summary>
/// <param name="Statements">Lets one statement at a time into it.</param>
/// <param name="Session">The driver's connection.</param>
/// <param name="Transaction">The driver's transaction, where the application has begun one outside a branch.</param>
internal readonly record struct StatementRoute(
    XaStatements Statements, DbConnection Session, DbTransaction? Transaction = null);
