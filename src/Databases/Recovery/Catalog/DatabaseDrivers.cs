using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Creates the connections of recovery from what a registration says: kind, driver and settings.</summary>
internal sealed class DatabaseDrivers(DatabasesOptions options)
{
    /// <summary>
    /// How long Npgsql tries each of several hosts, and remembers its role. With its defaults, a host that is switched
    /// off would use up <see cref="DatabaseLimits.ConnectTimeout"/>, and a new primary would be found 10 s late.
    /// </summary>
    private const int HostSeconds = 2;

    private readonly ConcurrentDictionary<(DatabaseDefinition Of, string, string?), Lazy<Func<DbConnection>>>
        _connectors = [];

    private readonly ConcurrentDictionary<(string Driver, string Path), DbProviderFactory> _loaded = [];
    private readonly ConcurrentDictionary<DbDataSource, DatabaseDefinition> _sources = [];

    public static string SessionNameOf(string user, string? tag) => $"ccr-manager {user} {tag}".TrimEnd();

    /// <summary>Makes connections that are not open.</summary>
    /// <param name="definition">What was registered.</param>
    /// <param name="session">The name of their sessions.</param>
    /// <param name="database">Another database of the same server; null: the registered one.</param>
    /// <exception cref="DriverException">There is no such kind or driver; the message says what to do.</exception>
    public Func<DbConnection> Connector(DatabaseDefinition definition, string session, string? database)
    {
        try
        {
            return _connectors
                .GetOrAdd((definition, session, database), _ => new(() => NewConnector(definition, session, database)))
                .Value;
        }
        catch (DriverException)
        {
            _connectors.TryRemove((definition, session, database), out _); // the driver's file may be there next time
            throw;
        }
    }

    /// <summary>An open connection outside the pool of recovery; the caller disposes of it.</summary>
    public async Task<DbConnection> ConnectAsync(
        DatabaseDefinition definition, string session, string? database, CancellationToken cancel)
    {
        using Deadline late = new(DatabaseLimits.ConnectTimeout, options.Time, cancel);
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        return await ConnectWait.OpenAsync(Connector(definition, session, database)(), late.Token)
            .ConfigureAwait(false);
    }

    /// <summary>Asks a short question on such a connection.</summary>
    public async Task<T> UseAsync<T>(
        DatabaseDefinition definition, string session,
        Func<DatabaseKind, DbConnection, CancellationToken, Task<T>> ask, CancellationToken cancel)
    {
        using SemaphoreLease entry =
            GateOf(definition) is { } gate ? await gate.EnterAsync(cancel).ConfigureAwait(false) : default;
        using Deadline late = new(DatabaseLimits.ConnectTimeout, options.Time, cancel);
        return await new ValueTask<DbConnection>(ConnectAsync(definition, session, null, late.Token))
            .UseAsync(connection => ask(KindOf(definition), connection, late.Token)).ConfigureAwait(false);
    }

    /// <summary>The address of the database, or that of another one on its server.</summary>
    public string AddressOf(DatabaseDefinition database, string? neighbor = null)
    {
        try
        {
            string[] parts = ProgramDatabases.AddressOf(database, options.Drivers[database.Kind]);
            return string.Join('/', neighbor is null ? parts : [parts[0], parts[1], neighbor]);
        }
        catch (Exception e) when (e is ArgumentException or KeyNotFoundException)
        {
            return database.Name; // it was added with a driver of its own
        }
    }

    /// <summary>Disposes of the data sources of these databases. They are created again when needed.</summary>
    public async Task ForgetAsync(Func<DatabaseDefinition, bool> isUnused)
    {
        DbDataSource[] sources = [.. _sources.Where(one => isUnused(one.Value)).Select(one => one.Key)];
        _connectors.Keys.Where(key => isUnused(key.Of)).ToList().ForEach(key => _connectors.TryRemove(key, out _));
        foreach (DbDataSource source in sources.Where(one => _sources.TryRemove(one, out _)))
        {
            await source.DisposeAsync().ConfigureAwait(false);
        }
    }

    public ServerGate? GateOf(DatabaseDefinition definition) => options.IsTenant(definition.OwnName ?? definition.Name)
        ? options.Tenants!.GateOf(AddressOf(definition, neighbor: ""))
        : null;

    public DatabaseKind KindOf(DatabaseDefinition definition) =>
        options.Kinds.Find(definition.Kind) ?? throw new DriverException(options.Kinds.NoSuchKind(definition.Kind));

    private Func<DbConnection> NewConnector(DatabaseDefinition definition, string session, string? database)
    {
        DatabaseKind kind = KindOf(definition);
        DbProviderFactory factory = FactoryOf(definition, kind);
        string connection = Tuned(factory, definition, session, database);
        string name = definition.OwnName ?? definition.Name;
        if ((options.Sources.GetValueOrDefault(name) ?? options.Tenants?.SourceOf(name)) is { } maker
            && maker.Kind == kind.Name)
        {
            try
            {
                string text = ConnectionUrl.ToConnectionString(definition.Connection, definition.Kind);
                DbDataSource source = maker.Make(text, settings => Tune(settings, session, database));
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

    private static string Tuned(
        DbProviderFactory factory, DatabaseDefinition definition, string session, string? database)
    {
        try
        {
            if (factory.CreateConnectionStringBuilder() is not { } builder)
            {
                return definition.Connection;
            }

            DriverKeywords.Assign(builder, definition.Connection, definition.Kind);
            Tune(builder, session, database);
            return builder.ConnectionString;
        }
        catch (ArgumentException e)
        {
            throw new DriverException($"The connection string of {definition.Name} is not valid: {e.Message}", e);
        }
    }

    /// <summary>The manager keeps its connections itself, and takes part in no System.Transactions scope.</summary>
    private static void Tune(DbConnectionStringBuilder builder, string session, string? database)
    {
        TrySet(builder, "Pooling", false);
        TrySet(builder, "Enlist", false);
        TrySet(builder, "Auto Enlist", false);
        TrySet(builder, "Application Name", session);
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

    /// <summary>False where the driver knows no such word.</summary>
    private static bool TrySet(DbConnectionStringBuilder builder, string word, object value)
    {
        if (NpgsqlNames.KeywordsType.IsTypeOf(builder) && !builder.ContainsKey(word))
        {
            return false; // it has all its words, so this needs no exception
        }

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
