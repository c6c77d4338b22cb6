using System.Collections.Concurrent;
using Ccr.Databases.Recovery;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The databases of a node that are served now, by name.</summary>
internal sealed class DatabaseSet(WorkerParts parts, string socket) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, DatabaseServer> _byName = new(StringComparer.Ordinal);
    private readonly Lock _admitting = new();
    private readonly Dictionary<string, string> _identities = new(StringComparer.Ordinal);

    /// <summary>What deciding databases have answered.</summary>
    public SeenDecisions Seen { get; } = new(parts.Registry.DecisionsFile, parts.Logger);

    /// <summary>Null where no manager runs.</summary>
    public CallRecovery? Calls { get; init; }

    public DecisionLookup Decisions => field ??= new(() => Known, parts.Options.OnePhase)
    {
        Seen = Seen,
        AskCaller = Calls is null ? null : Calls.AskCallerAsync,
    };

    /// <summary>All that are registered, whether they can be used or not.</summary>
    public IEnumerable<KnownDatabase> Known => All.Select(one => one.Known).Concat(NotServed.Select(
        name => new KnownDatabase(name, null, parts.Registry.IdentityOf(name)) { WhyNot = DatabaseHealth.NotServed }));

    public LogGuard Guard { get; init; } = new(null);

    /// <summary>Null where no manager runs.</summary>
    public IDatabaseSlot? Slot { get; init; }

    /// <inheritdoc cref="IDatabaseSlot.IsOfOtherNode"/>
    public bool IsOfOtherNode => Slot is { IsOfOtherNode: true };

    /// <summary>It is held while a database is added, replaced or removed.</summary>
    public SemaphoreSlim Changing { get; } = new(1);

    /// <summary>Null unless this is the own manager of a program with tenants.</summary>
    public RegisteredTenants? Tenants { get; set; }

    public DroppedDatabases Dropped =>
        LazyInitializer.EnsureInitialized(ref field, () => new DroppedDatabases(this, parts));

    public IReadOnlyList<DatabaseServer> All =>
        [.. _byName.Values.OrderBy(one => one.Definition.Name, StringComparer.Ordinal)];

    /// <summary>Those that are registered and not served, for example without their driver.</summary>
    public string[] NotServed => [.. parts.Registry.All.Select(one => one.Name).Where(name => Find(name) is null)];

    /// <summary>True when nothing that the manager promised is known or feared at any of them.</summary>
    public bool AreSettled => _byName.Values.All(one => one.Worker.IsSettled || one.Worker.Refused is not null);

    public DatabaseServer? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>A database that is not served yet.</summary>
    /// <exception cref="DriverException">There is no such driver.</exception>
    public IDatabase Open(DatabaseDefinition definition) => definition.Connection.Length > 0
        ? parts.Options.Catalog[definition]
        : throw new Xa.DriverException("There is no connection string with its address here. Add the database.");

    /// <summary>Serves a database, in the place of the one that had its name.</summary>
    /// <param name="definition">What was registered.</param>
    /// <param name="database">The database.</param>
    /// <param name="incarnation">Higher than any before.</param>
    /// <param name="identity">What tells it from every other one, where that is known already.</param>
    public async Task<DatabaseServer> ServeAsync(
        DatabaseDefinition definition, IDatabase database, long incarnation, string? identity = null)
    {
        if (_byName.TryRemove(definition.Name, out DatabaseServer? before))
        {
            await before.DisposeAsync().ConfigureAwait(false);
        }

        lock (_admitting)
        {
            _identities.Remove(definition.Name);
        }

        Admit(definition.Name, identity);
        DatabaseServer server = new(definition, database, parts, socket, incarnation);
        server.Worker.Slot = Slot;
        server.Worker.Decisions = Decisions;
        server.Worker.Admit = found => Admit(definition.Name, found);
        server.Worker.Inspect = (shown, cancel) => Guard.InspectAsync(definition.Name, shown, cancel);
        await Guard.ReplaceAsync(definition.Name, database is GoneDatabase ? null : definition).ConfigureAwait(false);
        _byName[definition.Name] = server;
        server.Start();
        DatabasesLog.Served(parts.Logger, definition.Name, definition.Kind);
        return server;
    }

    /// <summary>Serves a database no longer. The manager is told that it is none of its databases any more.</summary>
    public async Task RemoveAsync(string name, long incarnation, CancellationToken cancel)
    {
        if (_byName.TryRemove(name, out DatabaseServer? server))
        {
            await server.RetireAsync(incarnation, cancel).ConfigureAwait(false);
            await server.DisposeAsync().ConfigureAwait(false);
        }

        await Guard.ReplaceAsync(name, null).ConfigureAwait(false);
        await parts.Options.Catalog.ForgetTenantsAsync(one => one.Name == name).ConfigureAwait(false);
        lock (_admitting)
        {
            _identities.Remove(name);
        }
    }

    /// <summary>Why a database may not be served under a name: it is served under another one already.</summary>
    public string? Conflict(string name, string? identity)
    {
        lock (_admitting)
        {
            string? same = identity is null ? null
                : _identities.FirstOrDefault(one => one.Key != name && one.Value == identity).Key;
            return same is null ? null
                : $"{name} is the same database as {same}, which is already registered, and a database can have only "
                    + $"one name at a node: use {same}.";
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_byName.Values.Select(one => one.DisposeAsync().AsTask())).ConfigureAwait(false);
        await Guard.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Of two that are reached at the same time, the first has the database.</summary>
    private string? Admit(string name, string? identity)
    {
        lock (_admitting)
        {
            if (IsOfOtherNode && identity is not null && (parts.Registry.IdentityOf(name) ?? identity) != identity)
            {
                throw new IOException($"From here, its address leads to another database than from {parts.Self.Node}.");
            }

            string? conflict = Conflict(name, identity);
            if (conflict is null && identity is not null)
            {
                _identities[name] = identity;
                parts.Registry.Reached(name, identity);
            }

            return conflict;
        }
    }
}
