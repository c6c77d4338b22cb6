using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Store;

/// <summary>
/// ccrctl orphans of a log store. It reports what is recorded. It never says "roll back": the owner may still write a
/// commit record, and the store may be an old copy.
/// </summary>
/// <param name="request">The command's.</param>
/// <param name="store">Null for a store in etcd.</param>
internal sealed class StoreOrphans(StoreRequest request, ReadOnlyDatabase? store) : IAsyncDisposable
{
    private readonly List<(string Name, ReadOnlyDatabase Database)> _databases = [];

    /// <summary>The databases that were not read. They are down, or a connection string or right is missing.</summary>
    public List<(string Database, string Why, bool IsDown)> Failures { get; } = [];

    /// <summary>The databases that it has connected to, and that have not failed since.</summary>
    public IEnumerable<(string Name, ReadOnlyDatabase Database)> Answering =>
        _databases.Where(one => !Failures.Exists(failure => failure.Database == one.Name));

    /// <summary>True: a database that a deployment has removed needs no connection string.</summary>
    public bool SkipsRemoved { get; init; }

    /// <summary>Databases that it connects to although no slot may list them.</summary>
    public string[] Further { get; init; } = [];

    /// <summary>True: it closes each connection at once, so that it never holds one for every database.</summary>
    public bool Releases { get; init; }

    public static string VariableOf(string database) => $"ConnectionStrings__{database}";

    public static async Task<(Orphans Found, int ExitCode)> ListAsync(
        StoreRequest request, string? only, CancellationToken cancel)
    {
        await using ReadOnlyDatabase? store = await request.ConnectUnlessClusterAsync(cancel);
        await using StoreOrphans orphans = new(request, store);
        await orphans.ConnectAsync(only, cancel);
        return await orphans.ListAsync(only, cancel);
    }

    public bool IsStore(ReadOnlyDatabase database) => database == store;

    public async ValueTask DisposeAsync()
    {
        foreach ((_, ReadOnlyDatabase database) in _databases.Where(one => one.Database != store))
        {
            await database.DisposeAsync();
        }
    }

    /// <summary>The store holds no connection strings, so they come from the variables that a replica has.</summary>
    public async Task ConnectAsync(string? only, CancellationToken cancel)
    {
        if (store is null)
        {
            await ConnectInClusterAsync(only, cancel);
            return;
        }

        string here = (await store.ReadAsync(
            connection => store.Kind.Store!.Facts.ReadAsync(connection, cancel), cancel)).PlaceAt(address: "");
        List<StoredSlot> slots = await StoreReader.SlotsAsync(store, null, cancel);
        ILookup<string, string> places =
            slots.SelectMany(slot => slot.Row.Resources).ToLookup(one => one.Key, one => one.Value);
        foreach (string name in places.Select(named => named.Key).Union(Further))
        {
            if (request.Terminal.Variable(VariableOf(name)) is { Length: > 0 } text)
            {
                await AddAsync(name, text, store.Kind.Name, cancel);
            }
            else if (places[name].Any(place => Fingerprint.AreSame(place, here)))
            {
                _databases.Add((name, store));
            }
            else if ((only ?? name) == name && (Further.Contains(name) || !(SkipsRemoved && IsRemoved(name, slots))))
            {
                AddMissing(name);
            }
        }

        if (!places.SelectMany(named => named).Any(place => Fingerprint.AreSame(place, here)))
        {
            _databases.Add((store.Name, store));
        }

        if (only is not null && !places.Contains(only) && !_databases.Exists(one => one.Name == only))
        {
            throw new CommandFailedException(ExitCodes.Refused, $"No slot has a database '{only}': see status.");
        }
    }

    private async Task<(Orphans, int)> ListAsync(string? only, CancellationToken cancel)
    {
        // A record is deleted after its branches. So the records count only for a branch that outlasts their reading.
        List<(string Database, PreparedBranch Branch)> before = await ScanAsync(only, cancel);
        List<StoredSlot> slots =
            store is null ? request.Cluster!.Slots(null) : await StoreReader.SlotsAsync(store, null, cancel);
        Dictionary<Guid, string> decided = await DecisionsAsync(before.Select(one => one.Branch), cancel);
        HashSet<(string, string)> earlier = [.. before.Select(one => (one.Database, one.Branch.NativeName))];
        Orphan[] orphans =
        [
            .. (await ScanAsync(only, cancel)).Where(one => earlier.Contains((one.Database, one.Branch.NativeName)))
                .Select(one => OrphanOf(one.Database, one.Branch, slots, decided)),
        ];
        string[] notes = [.. Failures.Select(one => one.Why).Distinct(), .. StoredSlot.NotesOf(slots)];
        return (
            new Orphans(0, orphans, notes) { Unanswered = [.. Failures.Select(one => one.Database)] },
            Math.Max(StoredSlot.ExitCodeOf(slots), Failures.Count == 0 ? ExitCodes.Done : ExitCodes.Unreachable));
    }

    public async Task<List<(string Database, PreparedBranch Branch)>> ScanAsync(
        string? only, CancellationToken cancel)
    {
        List<(string, PreparedBranch)> found = [];
        foreach ((string name, ReadOnlyDatabase database) in _databases.Where(one => (only ?? one.Name) == one.Name))
        {
            await TryAsync(
                name, async () => found.AddRange((await database.ScanAsync(cancel)).Select(one => (name, one))));
        }

        return found;
    }

    /// <summary>Null if they cannot be read, which is one of the <see cref="Failures"/>.</summary>
    public async Task<IReadOnlyList<OrphanDetails>?> LocksAsync(string name, CancellationToken cancel)
    {
        IReadOnlyList<OrphanDetails>? locks = null;
        await TryAsync(name, async () => locks = await _databases.Find(one => one.Name == name).Database
            .LocksAsync(cancel));
        return locks;
    }

    /// <summary>The database that has committed each transaction, where one has (ADR 0012).</summary>
    public async Task<Dictionary<Guid, string>> DecisionsAsync(
        IEnumerable<PreparedBranch> branches, CancellationToken cancel)
    {
        Guid[] actions = [.. branches.Select(one => one.DecidedAt?.Action).OfType<Guid>().Distinct()];
        Dictionary<Guid, string> decided = [];
        foreach ((string name, ReadOnlyDatabase database) in _databases.Where(_ => actions.Length > 0))
        {
            await TryAsync(name, async () => (await database.ReadAsync(
                connection => database.Kind.Rows!.CommittedAsync(connection, actions, cancel), cancel))
                .ToList().ForEach(action => decided[action] = name));
        }

        return decided;
    }

    /// <summary>
    /// True if only free slots list it, and their application runs without it. A slot is freed only after a scan of all
    /// its databases (ADR 0030).
    /// </summary>
    private static bool IsRemoved(string database, List<StoredSlot> slots) => slots
        .Where(slot => slot.Row.Resources.ContainsKey(database))
        .All(slot => slot is { Row.Status: SlotRow.Free, Note: null }
            && slots.Exists(other => other.Application == slot.Application && other.Row.Status == SlotRow.Taken));

    /// <summary>A member of the cluster also has the connection strings that were added to it.</summary>
    private async Task ConnectInClusterAsync(string? only, CancellationToken cancel)
    {
        DatabaseDefinition[] all = [.. request.Cluster!.Slots(request.Slot).SelectMany(slot => slot.Databases)];
        if (only is not null && !Array.Exists(all, one => one.Name == only))
        {
            throw new CommandFailedException(ExitCodes.Refused, $"No slot has a database '{only}'.");
        }

        foreach ((string name, string kind, string text) in all.Select(one => (one.Name, one.Kind,
            request.Terminal.Variable(VariableOf(one.Name)) is [_, ..] given ? given : one.Connection)).Distinct())
        {
            if (text.Length > 0)
            {
                await AddAsync(name, text, kind, cancel);
            }
            else if ((only ?? name) == name)
            {
                AddMissing(name);
            }
        }
    }

    private Task AddAsync(string name, string text, string kind, CancellationToken cancel) => TryAsync(
        name,
        async () =>
        {
            _databases.Add((name, await ReadOnlyDatabase.ConnectAsync(
                $"The database {name}", text, ConnectionUrl.KindOf(text) ?? kind, cancel)));
            await (Releases ? _databases[^1].Database.ReleaseAsync() : Task.CompletedTask);
        });

    private void AddMissing(string name) => Failures.Add(
        (name, $"The database {name} was not scanned. Put its connection string in {VariableOf(name)}.", false));

    /// <summary>A database that fails does not hide the others.</summary>
    private async Task TryAsync(string database, Func<Task> use)
    {
        try
        {
            await use();
        }
        catch (CommandFailedException e)
        {
            Failures.Add((database, e.Message, e.ExitCode == ExitCodes.Unreachable));
        }
    }

    private static Orphan OrphanOf(
        string database, PreparedBranch branch, List<StoredSlot> slots, Dictionary<Guid, string> decided)
    {
        StoredSlot? slot = slots.Find(
            one => NodeName.TryParse(one.Row.Node, out _) && StoreBranches.EpochOf(branch, one.Row.Log) is not null);
        ManagerIdentity? manager = branch.Managed?.Manager ?? (slot is null ? null
            : new ManagerIdentity(NodeName.Parse(slot.Row.Node), slot.Row.Log, branch.Assisted!.Value.Epoch));
        AtomicActionId? action =
            branch.Managed?.Action ?? (manager is null ? null : branch.Assisted!.Value.ActionAt(manager.Node));
        string verdict = branch.IsForeign ? "foreign"
            : VerdictOf(BranchOutcome.Of(action, [branch], slot?.Log, decided), branch, slot);
        return new Orphan(
            database, branch.NativeName, branch.Owner, action, branch.Managed?.Branch, manager?.ToString() ?? "",
            branch.Age is { } age ? Math.Max(0, (long)age.TotalMilliseconds) : -1, -1, -1, verdict);
    }

    private static string VerdictOf(BranchOutcome outcome, PreparedBranch branch, StoredSlot? slot)
    {
        StoredAction? record = outcome.Record is null ? null : StoredAction.Of(slot!.Row.Node, outcome.Record);
        return outcome.Kind switch
        {
            OutcomeKind.DatabaseCommit => $"commit: the database {outcome.Decider} has decided",
            OutcomeKind.LogCommit => "commit",
            OutcomeKind.Held => $"held: {record!.Note}",
            OutcomeKind.InDoubt => $"in doubt: node {record!.Superior} decides",
            OutcomeKind.Caller => $"in doubt: the database of the caller {branch.Managed!.Action.Owner} decides; "
                + $"the key in its ccr.decisions is {branch.DecidedAt!.Action}",
            OutcomeKind.OnePhase =>
                $"not known: ccrctl cannot read its one-phase database; the key is {branch.DecidedAt!.Action:N}",
            OutcomeKind.NoLog => "not known: its log is not in this store",
            OutcomeKind.Unreadable => $"not known: {slot!.Unread}",
            OutcomeKind.LostStart => "not known: it is from a later start of the slot, so the store is an old copy",
            _ => branch.DecidedAt is null ? "no commit record" : "no commit record; a database may decide",
        };
    }
}
