using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Databases.Branches.Proofs;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;

namespace Ccr;

/// <summary>
/// The XaDatabase objects of the program's tenants (ADR 0032). The connections of unused tenants are closed, because
/// the drivers would keep them for minutes. No XaDatabase is disposed of before the runtime stops, because the program
/// may still hold it.
/// </summary>
internal sealed class TenantPools : IAsyncDisposable
{
    /// <summary>The most recently used tenants keep their connections for longer than <see cref="IdleMs"/>.</summary>
    private const int RecentMax = 32;
    private const int IdleMs = 1_000;

    private readonly ConcurrentDictionary<string, Entry> _all = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, XaDatabase> _byNameOnServer = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly CcrSetup _setup;
    private readonly XaDatabase[] _configured;
    private ManagerHost? _manager;
    private ProofKeeper? _proofs;
    private Task _closing = Task.CompletedTask;

    public TenantPools(CcrSetup setup)
    {
        (_setup, _configured) = (setup, [.. setup.Databases.Values]);
        Directory = new TenantDirectory([.. setup.Code.Tenants.Select(one => one.Finder)], setup.Time, setup.Logger)
        {
            UsedAtMs = name => _all.GetValueOrDefault(name)?.Database.Pool.UsedAtMs ?? 0,
        };
    }

    public TenantDirectory Directory { get; }

    public IEnumerable<XaDatabase> Databases => _all.Values.Select(one => one.Database);

    /// <param name="manager">The embedded manager. Null if a node's manager is used.</param>
    public void Start(ManagerHost? manager)
    {
        lock (_lock)
        {
            _manager = manager;
            _all.Values.ToList().ForEach(one => Attach(one.Database));
        }

        TimeSpan interval = TimeSpan.FromMilliseconds(IdleMs / 2);
        _closing = new PeriodicJob("closing unused connections", interval, _setup.Time, _setup.Logger)
            .RunAsync(CloseUnusedAsync, _stopping.Token);
    }

    public void ProveBy(ProofKeeper proofs)
    {
        lock (_lock)
        {
            _proofs = proofs;
            _all.Values.ToList().ForEach(one => proofs.Add(one.Database));
        }
    }

    /// <summary>
    /// Finds a tenant's database. Returns null if no callback knows the name. Completes at once if a recent result is
    /// cached.
    /// </summary>
    public async ValueTask<XaDatabase?> FindAsync(string name, CancellationToken cancellation)
    {
        if ((Directory.Recent(name) ?? await Directory.FindAsync(name, cancellation).ConfigureAwait(false))
            is not { } tenant)
        {
            return null;
        }

        Entry entry = _all.GetValueOrDefault(name) is { } known && known.Definition == tenant.Definition
            ? known
            : Add(tenant);
        Volatile.Write(ref entry.RequestedAtMs, _setup.Time.NowMs());
        return entry.Database;
    }

    /// <summary>A tenant that this process has used, by the name of its database on the server.</summary>
    public XaDatabase? FindOnServer(string name) => _byNameOnServer.GetValueOrDefault(name);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _closing.ConfigureAwait(false);
        foreach (Entry entry in _all.Values)
        {
            entry.Database.Pool.Driver.CloseUnpooled();
            await entry.Database.Source.DisposeAsync().ConfigureAwait(false);
        }
    }

    private Entry Add(Tenant tenant)
    {
        (string name, _, string connection, _, _) = tenant.Definition;
        NamedDatabase template = _setup.Code.Tenants.Find(one => one.Finder == tenant.Finder).Template;
        lock (_lock)
        {
            Entry? before = _all.GetValueOrDefault(name);
            if (before?.Definition == tenant.Definition)
            {
                return before;
            }

            XaDatabase made = template.Driver.Make(
                name, connection, databasesDecide: false,
                DatabaseStore.Tagged(template.MakeSource, template.Driver, _setup.Recovery.SessionTag), _setup.Time);
            (made.IsTenant, made.Related, made.Marks) = (true, _configured, _setup.Marks);
            made.AcceptedRisks = _setup.Recovery.AcceptedRisks;
            Attach(made);
            _proofs?.Replace(before?.Database, made);
            _byNameOnServer[$"{DatabasePlace.Of(made).Database}"] = made;
            before?.Database.Pool.Driver.Clear();
            return _all[name] = new Entry(tenant.Definition, made);
        }
    }

    private void Attach(XaDatabase database) => _manager?.Attach(database);

    private Task CloseUnusedAsync(CancellationToken stop)
    {
        long now = _setup.Time.NowMs();
        IEnumerable<Entry> open = _all.Select(one => one.Value).Where(one => one.UsedAtMs >= one.ClosedAtMs);
        foreach (Entry unused in open.OrderByDescending(one => one.UsedAtMs)
            .Where((one, rank) => now - one.UsedAtMs >= (rank < RecentMax ? Directory.KeptMs : IdleMs)))
        {
            unused.ClosedAtMs = now;
            unused.Database.Pool.Driver.Clear();
            unused.Database.Pool.Driver.CloseUnpooled();
        }

        return Task.CompletedTask;
    }

    private sealed class Entry(DatabaseDefinition definition, XaDatabase database)
    {
        public long RequestedAtMs = database.Time.NowMs();

        public DatabaseDefinition Definition => definition;

        public XaDatabase Database => database;

        public long ClosedAtMs { get; set; }

        public long UsedAtMs => Math.Max(Volatile.Read(ref RequestedAtMs), database.Pool.UsedAtMs);
    }
}
