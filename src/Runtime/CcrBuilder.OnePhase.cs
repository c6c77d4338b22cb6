using System.Data.Common;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr;

/// <content>Databases that take part without being prepared.</content>
public sealed partial class CcrBuilder
{
    /// <summary>
    /// Adds a SQLite file as a one-phase database. A transaction may write to one such database, and to any number of
    /// PostgreSQL, MariaDB and MySQL databases. The program must reference the package Microsoft.Data.Sqlite.
    /// </summary>
    /// <param name="name">The database's name in your code.</param>
    /// <param name="connectionString">
    /// If null, the entry of this name in the configuration's ConnectionStrings is used.
    /// </param>
    /// <param name="readOnly">
    /// True if transactions only read the database. It can then take part in any transaction.
    /// </param>
    public CcrBuilder AddSqlite(string name, string? connectionString = null, bool readOnly = false) =>
        Add(new NamedDatabase(name, UsualDriver.Sqlite, connectionString) { IsReadOnly = readOnly });

    /// <summary>Adds any ADO.NET database as a one-phase database, as <see cref="AddSqlite"/> does.</summary>
    /// <param name="name">The database's name in your code.</param>
    /// <param name="source">For example factory.CreateDataSource(connectionString). The caller disposes of it.</param>
    /// <param name="dialect">Describes the engine.</param>
    /// <param name="readOnly">
    /// True if transactions only read the database. It can then take part in any transaction.
    /// </param>
    public CcrBuilder AddDatabase(string name, DbDataSource source, DecisionDialect dialect, bool readOnly = false)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(dialect);
        UsualDriver driver = new(dialect.Product, "", TwoPhase: null, dialect);
        return Add(new NamedDatabase(name, driver, null) { Source = source, IsReadOnly = readOnly });
    }

    /// <summary>
    /// Adds a PostgreSQL database that is never prepared, so its server may have max_prepared_transactions = 0. A
    /// transaction may write to one such database. It can hold the log, an inbox and an outbox.
    /// </summary>
    /// <param name="name">
    /// The database's name in your code. Do not change it later, because recovery finds the database by this name.
    /// </param>
    /// <param name="connectionString">
    /// If null, the entry of this name in the configuration's ConnectionStrings is used.
    /// </param>
    /// <param name="configure">Sets up the data source, as for AddPostgreSql.</param>
    /// <param name="readOnly">
    /// True if transactions only read the database. It can then take part in any transaction.
    /// </param>
    public CcrBuilder AddOnePhasePostgreSql(
        string name, string? connectionString = null, Action<NpgsqlDataSourceBuilder>? configure = null,
        bool readOnly = false)
    {
        AddPostgreSql(name, connectionString, configure);
        Databases[^1] = Databases[^1] with { IsOnePhase = true, IsReadOnly = readOnly };
        return this;
    }
}
