using System.Collections.Concurrent;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>What the servers of a slot's databases have shown of its log.</summary>
/// <param name="HasBranches">One of the program's databases has a prepared branch.</param>
/// <param name="Empty">The places of the databases whose whole server has none.</param>
/// <param name="Scanned">The places of the program's databases that have answered.</param>
internal sealed record SlotScan(bool HasBranches, IReadOnlySet<string> Empty, IReadOnlySet<string> Scanned);

/// <content>Compares the databases of a slot with those of this program (ADR 0030).</content>
internal sealed partial class StoreDatabases
{
    /// <summary>A process that runs through an upgrade of a server sees the same database at two places.</summary>
    private readonly ConcurrentDictionary<(DatabaseDefinition Database, string Place), bool> _seenAt = [];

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

    /// <summary>Servers from one image share the system identifier. Those behind a pooler share an address.</summary>
    public bool IsOnServerOfStore(DatabaseRegistry registry, string name) =>
        registry.IdentityOf(name)?.Split('/')[0] is { } system
        && system == registry.IdentityOf(StoreName)?.Split('/')[0]
        && registry.All.Any(one => one.Name == name && AddressOf(one, neighbor: "") == AddressOf(_store, neighbor: ""));

    /// <summary>A server lists the branches of all its databases, also of those that this program lacks.</summary>
    public async Task<SlotScan> ScanAsync(SlotRow slot, CancellationToken cancel)
    {
        ConcurrentQueue<string> empty = [], scanned = [];
        bool hasBranches = false;
        await Catalog.AskAllAsync(
            async (sql, late) =>
            {
                DatabaseDefinition database = sql.Definition;
                List<ServerFacts> there =
                    await sql.UseAsync(c => sql.Kind.Store!.Facts.ReadAllAsync(c, late), late).ConfigureAwait(false);
                IEnumerable<ServerFacts> dropped = there.Take(1)
                    .SelectMany(any => DatabaseNames.Of(slot).Except(there.Select(one => one.Name)).Select(any.Beside));
                IEnumerable<string> places =
                    there.Concat(dropped).Select(one => one.PlaceAt(AddressOf(database, one.Name)));
                PreparedBranch[] own = [.. (await sql.ScanAsync(late).ConfigureAwait(false))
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

    /// <summary>For a slot that an administrator has accepted, the name is enough.</summary>
    private DatabaseDefinition? Named(SlotRow slot, string name) => All.FirstOrDefault(
        one => one.Name == name && (slot.Origin == SlotRow.Accepted || IsAt(one, slot.Resources[name])));

    private bool IsAt(DatabaseDefinition database, string place) => Fingerprint.AreSame(PlaceOf(database), place)
        || _seenAt.Any(one => one.Key.Database == database && Fingerprint.AreSame(one.Key.Place, place));
}
