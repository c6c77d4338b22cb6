using System.Data.Common;
using Ccr.Ccrctl.Store;
using Ccr.Client.Settings;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>A database of the application.</summary>
/// <param name="Name">The application's name for it.</param>
/// <param name="Database">Leads to it.</param>
/// <param name="Facts">What its server says.</param>
/// <param name="Started">The start of that server. Servers from one image have the same identifier.</param>
internal sealed record BackupMember(string Name, ReadOnlyDatabase Database, ServerFacts Facts, long Started)
{
    public DatabaseDefinition Definition { get; } = new(Name, Database.Kind.Name, "", "", "");

    public (string, long) Server => (Facts.Server, Started);

    /// <summary>Ccr's tables that a pause may lock there. It is empty unless the database is PostgreSQL.</summary>
    public string[] Tables { get; private init; } = [];

    public bool IsPostgreSql => Database.Kind.Name == ConnectionUrl.PostgreSql;

    /// <summary>It leaves no connection open.</summary>
    public static async Task<BackupMember> OfAsync(string name, ReadOnlyDatabase database, CancellationToken cancel)
    {
        BackupMember member = await database.AskAsync(
            async connection => new BackupMember(
                name, database, await database.Kind.Store!.Facts.ReadAsync(connection, cancel),
                await database.Kind.Dialect.StartedAsync(connection, cancel))
            {
                Tables = database.Kind.Name != ConnectionUrl.PostgreSql ? []
                    : await BackupSql.ExistingAsync(connection, BackupSql.Slots, BackupSql.Decisions, BackupSql.Outbox),
            },
            cancel);
        await database.ReleaseAsync();
        return member;
    }

    /// <summary>Uses a connection of its own for a moment. It throws what the driver throws.</summary>
    public async Task<T> VisitAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel)
    {
        await using DbConnection connection = await Database.OpenAnotherAsync(cancel);
        return await use(connection);
    }

    public bool IsSameAs(BackupMember other) => Server == other.Server && Facts.Identity == other.Facts.Identity
        && (Started != 0 || Facts.Machine == other.Facts.Machine);
}

/// <summary>The databases that a store's slots list. A backup pauses all, also those that it leaves out.</summary>
/// <param name="All">Each database once, also if the slots have several names for it.</param>
/// <param name="Copied">Those that the backup contains.</param>
/// <param name="Store">The one that has the slots.</param>
/// <param name="Current">The slots in use, or all if the application is stopped.</param>
internal sealed record BackupMembers(BackupMember[] All, BackupMember[] Copied, BackupMember Store, SlotRow[] Current)
{
    public IEnumerable<string> LeftOut => All.Except(Copied).Select(one => one.Name).Concat(OnePhaseOf(Current));

    public static async Task<BackupMembers> OfAsync(
        ReadOnlyDatabase store, StoreOrphans databases, string[] without, CancellationToken cancel)
    {
        if (databases.Failures is [var failure, ..])
        {
            throw new CommandFailedException(
                failure.IsDown ? ExitCodes.Unreachable : ExitCodes.Refused,
                "A backup has to reach every database of the application, also one that it leaves out. That includes "
                + "the databases of other applications whose logs are in this store.")
            {
                MoreLines = [.. databases.Failures.Select(one => one.Why)],
            };
        }

        List<BackupMember> named = [];
        foreach ((string name, ReadOnlyDatabase database) in databases.Answering)
        {
            named.Add(await BackupMember.OfAsync(name, database, cancel));
        }

        SlotRow[] slots = [.. (await StoreReader.SlotsAsync(store, null, cancel)).Select(one => one.Row)];
        SlotRow[] current = Array.FindAll(slots, one => one.Status != SlotRow.Free) is [_, ..] inUse ? inUse : slots;
        RequireListedPlaces(named, slots);
        string[] names = [.. named.Select(one => one.Name).Union(OnePhaseOf(slots))];
        if (without.Except(names).FirstOrDefault() is { } unknown)
        {
            throw new CommandFailedException(
                ExitCodes.Usage, $"There is no database '{unknown}'. These exist: {string.Join(", ", names)}.");
        }

        BackupMember[] all = [.. named.Where(one => named.Find(one.IsSameAs) == one)];
        BackupMember[] copied =
            [.. all.Where(one => named.Exists(same => same.IsSameAs(one) && !without.Contains(same.Name)))];
        BackupMember? ofStore = Array.Find(copied, (await BackupMember.OfAsync("", store, cancel)).IsSameAs);
        if (ofStore is null || store.Kind.Name != ConnectionUrl.PostgreSql)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, "The backup has to contain the store's database, which must be PostgreSQL.");
        }

        return copied.Where(one => !one.IsPostgreSql).Select(one => one.Name)
            .Concat(OnePhaseOf(current).Except(without)).FirstOrDefault() is { } other
            ? throw new CommandFailedException(
                ExitCodes.Refused,
                $"{other} is not PostgreSQL, and cannot be backed up. To omit it, add --without {other}.")
            : new BackupMembers(all, copied, ofStore, current);
    }

    private static IEnumerable<string> OnePhaseOf(SlotRow[] slots) =>
        slots.SelectMany(slot => OnePhaseNames.Of(slot) ?? []).Distinct();

    /// <summary>Free slots count too, so that a wrong variable is noticed while the application is stopped.</summary>
    private static void RequireListedPlaces(List<BackupMember> named, SlotRow[] slots)
    {
        foreach (BackupMember member in named)
        {
            string[] listed = [.. slots.Select(slot => slot.Resources.GetValueOrDefault(member.Name, "-"))
                .Where(Fingerprint.IsKnown).Select(Fingerprint.IdentityOf)];
            if (listed.Length > 0 && !listed.Contains(Fingerprint.IdentityOf(member.Facts.PlaceAt(address: ""))))
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"{StoreOrphans.VariableOf(member.Name)} leads to the database {member.Facts.Name}, which is not "
                    + $"the one that the application last used as {member.Name}.");
            }
        }
    }
}
