using System.Collections.Concurrent;
using Ccr.Databases.Contracts.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>What a scan of a slot's databases has found of the slot's log.</summary>
/// <param name="HasBranches">One of the program's databases has a prepared branch.</param>
/// <param name="Empty">The fingerprints of the databases whose whole server has no branch of the log.</param>
/// <param name="Scanned">The fingerprints of the program's databases that have responded.</param>
internal sealed record SlotScan(bool HasBranches, IReadOnlySet<string> Empty, IReadOnlySet<string> Scanned);

/// <content>Compares the databases of a slot with those of this program (ADR 0030).</content>
internal sealed partial class StoreDatabases
{
    /// <summary>
    /// Every fingerprint that each database has had. A process that runs through a server's upgrade sees two for the
    /// same database.
    /// </summary>
    private readonly ConcurrentDictionary<(DatabaseDefinition Database, string Place), bool> _seenAt = [];

    /// <summary>The databases that can decide calls (ADR 0051). Another replica may lack a tenant's.</summary>
    public IEnumerable<DatabaseDefinition> CallDeciders =>
        Catalog.Configured.Where(one => _options.Kinds.Find(one.Kind)!.Dialect.NamesAtPrepare);

    /// <summary>How the name of a call refers to a database. Null if that database cannot decide one now.</summary>
    public long? CallPlaceOf(string name) => !StoreDialect.NamesAtPrepare ? null
        : name == StoreName ? 0
        : CallDeciders.FirstOrDefault(one => one.Name == name) is { } database ? CallPlaces.Of(name, PlaceOf(database))
        : null;

    /// <summary>The database to which a call's name refers. Null if this program lacks it, or has a clone.</summary>
    public SqlDatabase? CallDeciderAt(long place) => place == 0 ? Store
        : _seenAt.Keys.Where(one => CallPlaces.Of(one.Database.Name, one.Place) is { } its
            && CallPlaces.AreSame(its, place)).Select(one => Catalog[one.Database]).FirstOrDefault();

    /// <summary>A database of the slot that this program does not have under the same name, or null.</summary>
    public string? MissingOf(SlotRow slot) => slot.Resources.Keys.FirstOrDefault(name => Named(slot, name) is null);

    /// <summary>The <see cref="DatabaseNames"/> for a slot whose manager has these databases.</summary>
    public string NamesFor(IReadOnlyList<DatabaseDefinition>? listed) => DatabaseNames.Encode(
        from one in Catalog.Configured.Union(listed ?? [])
        let name = AddressOf(one).Split('/')[^1]
        where name != one.Name
        select name);

    /// <summary>How many of the slot's databases this program has by name.</summary>
    public int CountOf(SlotRow slot) => All.Count(one => slot.Resources.ContainsKey(one.Name));

    /// <summary>The program's databases by their names in the slot, also those that were renamed.</summary>
    public Dictionary<string, DatabaseDefinition> Match(SlotRow slot) => (
        from listed in slot.Resources
        let own = Named(slot, listed.Key) ?? All.FirstOrDefault(
            // Servers that were made from one image differ only in their address.
            one => IsAt(one, listed.Value) && Fingerprint.HaveOneAddress(PlaceOf(one), listed.Value))
        where own is not null
        select (listed.Key, own)).ToDictionary();

    /// <summary>
    /// True if a database is on the store's server. Both the system identifier and the address must match: servers from
    /// one image share the former, and servers behind a pooler share the latter.
    /// </summary>
    public bool IsOnServerOfStore(DatabaseRegistry registry, string name) =>
        registry.IdentityOf(name)?.Split('/')[0] is { } system
        && system == registry.IdentityOf(StoreName)?.Split('/')[0]
        && registry.All.Any(one => one.Name == name && AddressOf(one, neighbor: "") == AddressOf(_store, neighbor: ""));

    /// <summary>
    /// Scans for the branches of a slot's log. A server lists the branches of all its databases, including those that
    /// this program lacks.
    /// </summary>
    public async Task<SlotScan> ScanAsync(SlotRow slot, CancellationToken cancel)
    {
        ConcurrentQueue<string> empty = [], scanned = [];
        bool hasBranches = false;
        await Catalog.AskAllAsync(
            async (sql, deadline) =>
            {
                DatabaseDefinition database = sql.Definition;
                List<ServerFacts> there =
                    await sql.UseAsync(c => sql.Kind.Store!.Facts.ReadAllAsync(c, deadline), deadline)
                        .ConfigureAwait(false);
                IEnumerable<ServerFacts> dropped = there.Take(1)
                    .SelectMany(any => DatabaseNames.Of(slot).Except(there.Select(one => one.Name)).Select(any.Beside));
                IEnumerable<string> places =
                    there.Concat(dropped).Select(one => one.PlaceAt(AddressOf(database, one.Name)));
                PreparedBranch[] own = [.. (await sql.ScanAsync(deadline).ConfigureAwait(false))
                    .Where(one => StoreBranches.EpochOf(one, slot.Log) is not null)];
                scanned.Enqueue(PlaceOf(database));
                if (own.Length == 0)
                {
                    places.Append(PlaceOf(database)).ToList().ForEach(empty.Enqueue);
                }
                else if (own.Any(one => one.IsHere))
                {
                    hasBranches = true;
                }
            },
            cancel).ConfigureAwait(false);
        return new SlotScan(hasBranches, empty.ToHashSet(), scanned.ToHashSet());
    }

    /// <summary>
    /// Returns the program's database with this name and the slot's fingerprint. If an administrator has accepted the
    /// slot, the name is enough.
    /// </summary>
    private DatabaseDefinition? Named(SlotRow slot, string name) => All.FirstOrDefault(
        one => one.Name == name && (slot.Origin == SlotRow.Accepted || IsAt(one, slot.Resources[name])));

    private bool IsAt(DatabaseDefinition database, string place) => Fingerprint.AreSame(PlaceOf(database), place)
        || _seenAt.Any(one => one.Key.Database == database && Fingerprint.AreSame(one.Key.Place, place));
}
