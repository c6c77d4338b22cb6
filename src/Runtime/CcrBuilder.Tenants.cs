using Ccr.Resources.Databases;
using MySqlConnector;
using Npgsql;

namespace Ccr;

/// <content>Databases that a callback finds when they are needed (ADR 0032).</content>
public sealed partial class CcrBuilder
{
    /// <summary>
    /// Each tenant callback, with a nameless template that describes how to connect to the databases that it finds.
    /// </summary>
    internal List<(TenantFinder Finder, NamedDatabase Template)> Tenants { get; } = [];

    /// <summary>
    /// Adds any number of PostgreSQL databases, such as one for each tenant. <see cref="CcrRuntime.Database"/> and
    /// recovery call <paramref name="find"/> for a name that was not added. Ccr forgets databases that are not in use.
    /// </summary>
    /// <param name="find">
    /// Returns the connection string for a name, or null if there is no such database. It must return the same result
    /// in all replicas. It runs outside any transaction, also while Ccr starts, so it must not use Ccr's connections.
    /// </param>
    /// <param name="configure">Sets up each data source, as for <see cref="AddPostgreSql"/>.</param>
    public CcrBuilder AddPostgreSqlTenants(
        Func<string, CancellationToken, Task<string?>> find, Action<NpgsqlDataSourceBuilder>? configure = null) =>
        AddTenants(find, PostgreSqlDatabase("", null, configure));

    /// <summary>Adds any number of MariaDB databases; otherwise as <see cref="AddPostgreSqlTenants"/>.</summary>
    public CcrBuilder AddMariaDbTenants(
        Func<string, CancellationToken, Task<string?>> find, Action<MySqlDataSourceBuilder>? configure = null) =>
        AddTenants(find, MySqlDatabase("", null, configure));

    /// <summary>Adds any number of MySQL databases; otherwise as <see cref="AddPostgreSqlTenants"/>.</summary>
    public CcrBuilder AddMySqlTenants(
        Func<string, CancellationToken, Task<string?>> find, Action<MySqlDataSourceBuilder>? configure = null) =>
        AddMariaDbTenants(find, configure);

    private CcrBuilder AddTenants(Func<string, CancellationToken, Task<string?>> find, NamedDatabase template)
    {
        ArgumentNullException.ThrowIfNull(find);
        Tenants.Add((new TenantFinder(template.Driver.Kind, find, template.RecoverySource), template));
        return this;
    }
}
