using System.Collections.Concurrent;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The program's databases, as the store uses them. One of them holds the store.</summary>
internal sealed partial class StoreDatabases
{
    private readonly DatabasesOptions _options;
    private readonly DatabaseDefinition _store;
    private readonly ConcurrentDictionary<DatabaseDefinition, string> _places = [];
    private readonly ConcurrentDictionary<string, bool> _isDirect = [];
    private readonly ConditionalWeakTable<SqlDatabase, StrongBox<long>> _readAt = [];
    private int _waiting;

    /// <param name="options">The databases, and the tag of this process.</param>
    /// <param name="store">The name of the database that holds the store.</param>
    public StoreDatabases(DatabasesOptions options, string store)
    {
        (_options, Tag) = (options, options.SessionTag!);
        _store = Catalog.Configured.Single(one => one.Name == store);
        StoreAddress = AddressOf(_store);
    }

    /// <summary>Sixteen hexadecimal digits that mark the sessions of a slot's owner.</summary>
    public string Tag { get; init; }

    public DatabaseCatalog Catalog => _options.Catalog;

    public TimeProvider Time => _options.Time;

    public string StoreName => _store.Name;

    public SqlDatabase Store => Catalog[_store];

    public string StoreAddress { get; }

    public StoreSql StoreSql => _options.Kinds.Find(_store.Kind)!.Store!;

    public XaDialect StoreDialect => _options.Kinds.Find(_store.Kind)!.Dialect;

    /// <summary>Null unless the store's engine reports its standbys.</summary>
    public StandbyWatch? Standbys => field ??= Catalog.StandbysOf(StoreName, StoreDialect);

    /// <summary>The <see cref="Fingerprint"/> of each database, when it was last reached.</summary>
    public IReadOnlyDictionary<string, string> Places => All.ToDictionary(one => one.Name, PlaceOf);

    /// <summary>The state of <see cref="DirectDatabases"/>.</summary>
    public string Direct => DirectDatabases.Encode(Tag, _isDirect.Where(one => one.Value).Select(one => one.Key));

    /// <summary>
    /// True if the program has named the store's database. The store's tables are then created at once.
    /// </summary>
    public bool IsNamed { get; init; } = true;

    public TenantDirectory? Tenants => _options.Tenants;

    private IEnumerable<DatabaseDefinition> All => Catalog.Definitions;

    /// <summary>
    /// Returns the fingerprints for a slot's row: those of the program's databases, and of the slot's own tenants.
    /// </summary>
    /// <param name="row">
    /// The slot's row. It supplies the earlier owner's fingerprint of a database that was not reached yet.
    /// </param>
    /// <param name="listed">The databases of the slot's manager; null before it has started.</param>
    public Dictionary<string, string> PlacesFor(SlotRow row, IReadOnlyList<DatabaseDefinition>? listed = null)
    {
        Dictionary<string, string> places = All.Where(one => !_options.IsTenant(one.Name)).ToDictionary(
            one => one.Name,
            one => PlaceOf(one) is var now && Fingerprint.IsKnown(now) ? now
                : row.Resources.GetValueOrDefault(one.Name, now));
        foreach (string name in row.Resources.Keys.Where(name => listed is null && _options.IsTenant(name)))
        {
            places[name] = row.Resources[name];
        }

        foreach (DatabaseDefinition tenant in (listed ?? []).Where(one => _options.IsTenant(one.Name)))
        {
            string now = PlaceOf(tenant), before = row.Resources.GetValueOrDefault(tenant.Name, now);
            places[tenant.Name] = Fingerprint.IsKnown(now) || !Fingerprint.HaveOneAddress(now, before) ? now : before;
        }

        return places;
    }

    /// <summary>Changes the number of transactions that wait for the store.</summary>
    public void AddWaiting(int count) => Interlocked.Add(ref _waiting, count);

    /// <summary>
    /// Checks that the store's tables exist, or may be created. A database that was created again gets them by the same
    /// rules as the first time.
    /// </summary>
    /// <exception cref="StoreMissingException">The tables may not be created yet.</exception>
    /// <exception cref="StoreDeniedException">The tables must not be created in this database.</exception>
    public async Task RequireMayCreateAsync(DbConnection connection, CancellationToken cancel)
    {
        if (IsNamed || await StoreSql.LookAsync(connection, "", cancel).ConfigureAwait(false)
            is not { HasTables: false } facts)
        {
            return;
        }

        if (facts.Objection is not null || (facts.IsEmpty && Volatile.Read(ref _waiting) == 0))
        {
            throw facts.Objection is { } why
                ? new StoreDeniedException(why.ToString())
                : new StoreMissingException("The database has no tables yet.");
        }
    }

    /// <summary>Looks for the databases of a slot that are not in the program's setup.</summary>
    public void Recall(SlotRow slot) =>
        _options.Added.Recall([.. slot.Resources.Keys.Where(name => !_options.Databases.ContainsKey(name))]);

    public Task<DbConnection> ConnectToStoreAsync(CancellationToken cancel) =>
        Catalog.Drivers.ConnectAsync(_store, DatabaseDrivers.SessionNameOf(StoreSql.SessionName, Tag), null, cancel);

    /// <summary>The prepared branches of Ccr in all databases that respond.</summary>
    public async Task<IReadOnlyList<(string Database, PreparedBranch Branch)>> ScanAsync(CancellationToken cancel)
    {
        await ForgetUnusedTenantsAsync().ConfigureAwait(false);
        ConcurrentQueue<(string, PreparedBranch)> found = [];
        await Catalog.AskAllAsync(
            async (database, deadline) =>
            {
                foreach (PreparedBranch one in
                    await ScanAsync(database, isRoutine: true, deadline).ConfigureAwait(false))
                {
                    found.Enqueue((database.Name, one));
                }
            },
            cancel).ConfigureAwait(false);
        return [.. found];
    }

    /// <summary>True when a database has a branch or a decision of a later epoch than the slot's.</summary>
    public async Task<bool> HasLaterEpochAsync(SlotRow slot, CancellationToken cancel)
    {
        ManagerIdentity next = new(NodeName.Parse(slot.Node), slot.Log, slot.Epoch + 1);
        bool isFound = false;
        await Catalog.AskAllAsync(
            async (database, deadline) =>
            {
                PreparedBranch[] shown = await ScanAsync(database, isRoutine: false, deadline).ConfigureAwait(false);
                if (shown.Any(one => one.MayBeEnded && StoreBranches.EpochOf(one, slot.Log) > slot.Epoch)
                    || await database.UseAsync(c => database.Kind.Rows!.HasEpochAsync(c, next, deadline), deadline)
                        .ConfigureAwait(false))
                {
                    isFound = true;
                }
            },
            cancel).ConfigureAwait(false);
        return isFound && slot.Epoch > 0;
    }

    private Task ForgetUnusedTenantsAsync()
    {
        HashSet<DatabaseDefinition> used = [.. All];
        bool IsUnused(DatabaseDefinition one) => _options.IsTenant(one.Name) && !used.Contains(one);
        _places.Keys.Where(IsUnused).ToList().ForEach(one => _places.TryRemove(one, out _));
        _seenAt.Keys.Where(one => IsUnused(one.Database)).ToList().ForEach(one => _seenAt.TryRemove(one, out _));
        return Catalog.ForgetTenantsAsync(IsUnused);
    }

    /// <summary>
    /// Lists Ccr's branches in one database. A routine scan reads the database's fingerprint only once for each start
    /// of its server.
    /// </summary>
    private async Task<PreparedBranch[]> ScanAsync(SqlDatabase database, bool isRoutine, CancellationToken cancel)
    {
        IReadOnlyList<PreparedBranch> shown = await database.ScanAsync(cancel).ConfigureAwait(false);
        StrongBox<long> readAt = _readAt.GetOrCreateValue(database);
        if (database.Started is var started && (!isRoutine || started == 0 || started != readAt.Value))
        {
            ServerFacts facts = await database.UseAsync(c => database.Kind.Store!.Facts.ReadAsync(c, cancel), cancel)
                .ConfigureAwait(false);
            if (!_options.IsTenant(database.Name) && !_isDirect.ContainsKey(database.Name))
            {
                _isDirect[database.Name] = await database
                    .UseAsync(c => database.Kind.Snapshots!.IsDirectAsync(c, cancel), cancel).ConfigureAwait(false);
            }

            _seenAt[(database.Definition, _places[database.Definition] = facts.PlaceAt(database.Address))] = true;
            readAt.Value = started;
        }

        return [.. shown.Where(one => one is { IsHere: true, IsForeign: false })];
    }

    private string PlaceOf(DatabaseDefinition database) =>
        _places.GetOrAdd(database, one => Fingerprint.Of("", "", AddressOf(one)));

    private string AddressOf(DatabaseDefinition database, string? neighbor = null) =>
        Catalog.Drivers.AddressOf(database, neighbor);
}
