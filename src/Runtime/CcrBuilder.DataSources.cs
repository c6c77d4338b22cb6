using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using MySqlConnector;
using Npgsql;

namespace Ccr;

/// <content>Databases that are added by a data source of the application.</content>
public sealed partial class CcrBuilder
{
    /// <summary>Adds the PostgreSQL database of an existing data source, such as one from the container.</summary>
    /// <remarks>
    /// Ccr has a pool of its own, with the settings, type mappings and password provider of this data source. The data
    /// source's own connections do not join a transaction: get those from OpenAsync or UseCcr.
    /// </remarks>
    /// <param name="name">
    /// The database's name in your code. Do not change it later, because recovery finds the database by this name.
    /// </param>
    /// <param name="source">The data source. Ccr copies it, and never disposes of it.</param>
    [OverloadResolutionPriority(-1)] // null still means the connection string
    public CcrBuilder AddPostgreSql(string name, NpgsqlDataSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return AddPostgreSql(name, DataSourceCopy.ConnectionStringOf(source)).CopyLastFrom(source);
    }

    /// <summary>Adds the MySQL database of an existing data source, such as one from the container.</summary>
    /// <inheritdoc cref="AddPostgreSql(string, NpgsqlDataSource)"/>
    [OverloadResolutionPriority(-1)]
    public CcrBuilder AddMySql(string name, MySqlDataSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return AddMySql(name, source.ConnectionString, static _ => { }).CopyLastFrom(source);
    }

    /// <summary>Adds the MariaDB database of an existing data source, such as one from the container.</summary>
    /// <inheritdoc cref="AddPostgreSql(string, NpgsqlDataSource)"/>
    [OverloadResolutionPriority(-1)]
    public CcrBuilder AddMariaDb(string name, MySqlDataSource source) => AddMySql(name, source);

    private CcrBuilder CopyLastFrom(DbDataSource source)
    {
        NamedDatabase plain = Databases[^1];
        SourceMaker recovery = plain.RecoverySource!;
        Databases[^1] = plain with
        {
            MakeSource = text => DataSourceCopy.Create(source, plain.MakeSource!(text), isQuiet: false),
            RecoverySource = new SourceMaker(
                recovery.Kind, (text, tune) => DataSourceCopy.Create(source, recovery.Make(text, tune), isQuiet: true)),
        };
        return this;
    }
}
