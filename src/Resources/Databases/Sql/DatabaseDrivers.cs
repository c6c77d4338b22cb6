using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Opens databases by what their registration says: kind, driver, connection string.</summary>
internal sealed class DatabaseDrivers(DatabasesOptions options, TimeProvider time) : IAsyncDisposable
{
    /// <summary>
    /// How long Npgsql tries each of several hosts, and remembers its role. With its defaults, a host that is switched
    /// off would use up <see cref="DatabaseLimits.ConnectTimeout"/>, and a new primary would be found 10 s late.
    /// </summary>
    private const int HostSeconds = 2;

    private readonly ConcurrentDictionary<(DatabaseDefinition, string?), Lazy<Func<DbConnection>>> _connectors = [];
    private readonly ConcurrentDictionary<(string Driver, string Path), DbProviderFactory> _loaded = [];
    private readonly ConcurrentDictionary<DbDataSource, DatabaseDefinition> _sources = [];

    /// <summary>A database that is not connected to yet.</summary>
    /// <exception cref="DriverException">There is no such kind or driver; the message says what to do.</exception>
    public IDatabase Open(DatabaseDefinition definition, NodeName node)
    {
        XaDialect dialect = KindOf(definition).Dialect;
        ServerGate? gate = GateOf(definition);
        Func<DbConnection> connector = Connector(definition, node, null);

        // A tenant's data source is disposed of when the tenant is forgotten, which may happen just now.
        return new SqlDatabase(
            dialect, gate is null ? connector : () => Connector(definition, node, null)(), ProgramOf(node), time,
            dialect.Neighbour is { } other ? () => Connector(definition, node, other)() : null, gate)
        {
            IsNeverPrepared = options.NeverPrepared.Contains(definition.OwnName ?? definition.Name),
        };
    }

    /// <summary>Makes connections that are not open.</summary>
    /// <param name="definition">What was registered.</param>
    /// <param name="node">The manager's node.</param>
    /// <param name="database">Another database of the same server; null: the registered one.</param>
    /// <exception cref="DriverException">There is no such kind or driver; the message says what to do.</exception>
    public Func<DbConnection> Connector(DatabaseDefinition definition, NodeName node, string? database)
    {
        try
        {
            return _connectors
                .GetOrAdd((definition, database), _ => new(() => NewConnector(definition, node, database))).Value;
        }
        catch (DriverException)
        {
            _connectors.TryRemove((definition, database), out _); // the driver's file may be there next time
            throw;
        }
    }

    /// <summary>An open connection outside the pool of recovery; the caller disposes of it.</summary>
    public async Task<DbConnection> ConnectAsync(
        DatabaseDefinition definition, NodeName node, string? database, CancellationToken cancel)
    {
        using Deadline late = new(DatabaseLimits.ConnectTimeout, time, cancel);
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        return await ConnectWait.OpenAsync(Connector(definition, node, database)(), late.Token).ConfigureAwait(false);
    }

    /// <summary>Asks a short question on such a connection.</summary>
    public async Task<T> UseAsync<T>(
        DatabaseDefinition definition, NodeName node,
        Func<DatabaseKind, DbConnection, CancellationToken, Task<T>> ask, CancellationToken cancel)
    {
        using IDisposable? entry =
            GateOf(definition) is { } gate ? await gate.EnterAsync(cancel).ConfigureAwait(false) : null;
        using Deadline late = new(DatabaseLimits.ConnectTimeout, time, cancel);
        DbConnection connection = await ConnectAsync(definition, node, null, late.Token).ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            return await ask(KindOf(definition), connection, late.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Disposes of the data sources of these tenants. They are made again when they are needed.</summary>
    public Task ForgetTenantsAsync(Func<DatabaseDefinition, bool> isUnused)
    {
        bool IsForgotten(DatabaseDefinition one) => options.IsTenant(one.Name) && isUnused(one);
        DbDataSource[] sources = [.. _sources.Where(one => IsForgotten(one.Value)).Select(one => one.Key)];
        _connectors.Keys.Where(key => IsForgotten(key.Item1)).ToList()
            .ForEach(key => _connectors.TryRemove(key, out _));
        return DisposeOfAsync(sources);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => new(DisposeOfAsync(_sources.Keys));

    private async Task DisposeOfAsync(IEnumerable<DbDataSource> sources)
    {
        foreach (DbDataSource source in sources.Where(one => _sources.TryRemove(one, out _)))
        {
            await source.DisposeAsync().ConfigureAwait(false);
        }
    }

    private ServerGate? GateOf(DatabaseDefinition definition)
    {
        try
        {
            return !options.IsTenant(definition.OwnName ?? definition.Name) ? null : options.Tenants!.GateOf(
                string.Join('/', ProgramDatabases.AddressOf(definition, options.Drivers[definition.Kind])[..2]));
        }
        catch (Exception e) when (e is ArgumentException or KeyNotFoundException)
        {
            return null; // opening it says what is wrong
        }
    }

    private DatabaseKind KindOf(DatabaseDefinition definition) =>
        options.Kinds.Find(definition.Kind) ?? throw new DriverException(options.Kinds.NoSuchKind(definition.Kind));

    private Func<DbConnection> NewConnector(DatabaseDefinition definition, NodeName node, string? database)
    {
        DatabaseKind kind = KindOf(definition);
        DbProviderFactory factory = FactoryOf(definition, kind);
        string connection = Tuned(factory, definition, node, database);
        string name = definition.OwnName ?? definition.Name;
        if ((options.Sources.GetValueOrDefault(name) ?? options.Tenants?.SourceOf(name)) is { } maker
            && maker.Kind == kind.Name)
        {
            try
            {
                string text = ConnectionUrl.ToConnectionString(definition.Connection, definition.Kind);
                DbDataSource source = maker.Make(text, settings => Tune(settings, node, database));
                _sources[source] = definition;
                return source.CreateConnection;
            }
            catch (Exception e) when (e is NotSupportedException or ArgumentException)
            {
                // The connection string is that of an earlier run, with a password where there is a provider now.
            }
        }

        return () => Make(factory, connection);
    }

    private DbProviderFactory FactoryOf(DatabaseDefinition definition, DatabaseKind kind) =>
        definition.Driver.Length > 0
        ? _loaded.GetOrAdd(
            (definition.Driver, definition.Path),
            static one => DriverLoader.Load(one.Driver, one.Path.Length > 0 ? one.Path : null))
        : options.Drivers.GetValueOrDefault(kind.Name) ?? kind.Driver
        ?? throw new DriverException(
            $"This manager has {WirePhrases.NoDriver} for {definition.Kind}: name one, 'TYPE, ASSEMBLY', for "
            + "example 'MySqlConnector.MySqlConnectorFactory, MySqlConnector', with the path of its file.");

    private static DbConnection Make(DbProviderFactory factory, string connection)
    {
        DbConnection made = factory.CreateConnection() ?? throw new DriverException(
            $"{factory.GetType().Name} cannot create connections: it is not a complete driver.");
        made.ConnectionString = connection;
        return made;
    }

    private string Tuned(
        DbProviderFactory factory, DatabaseDefinition definition, NodeName node, string? database)
    {
        try
        {
            if (factory.CreateConnectionStringBuilder() is not { } builder)
            {
                return definition.Connection;
            }

            builder.ConnectionString = ConnectionUrl.ToConnectionString(definition.Connection, definition.Kind);
            Tune(builder, node, database);
            return builder.ConnectionString;
        }
        catch (ArgumentException e)
        {
            throw new DriverException($"The connection string of {definition.Name} is not valid: {e.Message}", e);
        }
    }

    /// <summary>The manager keeps its connections itself, and takes part in no System.Transactions scope.</summary>
    private void Tune(DbConnectionStringBuilder builder, NodeName node, string? database)
    {
        TrySet(builder, "Pooling", false);
        TrySet(builder, "Enlist", false);
        TrySet(builder, "Auto Enlist", false);
        TrySet(builder, "Application Name", ProgramOf(node));
        if (builder.TryGetValue("Host", out object? hosts) && $"{hosts}".Contains(',', StringComparison.Ordinal)
            && TrySet(builder, "Host Recheck Seconds", HostSeconds))
        {
            TrySet(builder, "Timeout", HostSeconds);
        }

        if (database is not null)
        {
            TrySet(builder, "Database", database);
        }
    }

    private string ProgramOf(NodeName node) => $"ccr-manager {node} {options.SessionTag}".TrimEnd();

    /// <summary>False where the driver knows no such word.</summary>
    private static bool TrySet(DbConnectionStringBuilder builder, string word, object value)
    {
        try
        {
            builder[word] = value;
            return true;
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return false;
        }
    }
}
