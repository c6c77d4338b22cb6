using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>One of the program's callbacks that find a tenant's database.</summary>
/// <param name="Kind">The kind of the databases that the callback finds.</param>
/// <param name="FindAsync">Returns the connection string for a name, or null.</param>
/// <param name="RecoverySource">
/// Creates recovery's data source. Null if recovery needs only the connection string.
/// </param>
internal sealed record TenantFinder(
    string Kind, Func<string, CancellationToken, Task<string?>> FindAsync, SourceMaker? RecoverySource);

/// <summary>A tenant's database as a callback returned it, with the time of that call.</summary>
internal sealed record Tenant(DatabaseDefinition Definition, TenantFinder Finder, long FoundAtMs);

/// <summary>The tenants' databases that the program's callbacks have found, for all its managers (ADR 0032).</summary>
internal sealed class TenantDirectory(IReadOnlyList<TenantFinder> finders, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// How long a tenant stays in <see cref="InUse"/> without a manager. It covers a takeover, and the scans that look
    /// for a fenced owner's late branch.
    /// </summary>
    private const int WatchedMs = 60_000;
    private const int CallsAtOnce = 8;

    private readonly ConcurrentDictionary<string, Tenant> _found = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<DatabaseDefinition, long> _watchedUntilMs = [];
    private readonly ConcurrentDictionary<DatabaseRegistry, bool> _registries = [];
    private readonly ConcurrentDictionary<string, ServerGate> _gates = new(StringComparer.Ordinal);

    /// <summary>How long a callback's result is cached, and how long an unused database stays registered.</summary>
    public int KeptMs { get; set; } = 30_000;

    /// <summary>Returns when a transaction of this process last used a database, or 0 if none has.</summary>
    public Func<string, long> UsedAtMs { get; set; } = static _ => 0;

    /// <summary>True while a replica that was taken over may still have open transactions.</summary>
    public Func<bool> IsEndingSessions { get; set; } = static () => false;

    /// <summary>
    /// The tenant databases that a manager of this process serves, has just served, or is about to serve.
    /// </summary>
    public IEnumerable<DatabaseDefinition> InUse
    {
        get
        {
            foreach (KeyValuePair<DatabaseDefinition, long> watched in _watchedUntilMs)
            {
                _ = watched.Value < time.NowMs() && _watchedUntilMs.TryRemove(watched);
            }

            return _registries.Keys.SelectMany(TenantsOf)
                .Concat(_watchedUntilMs.ToArray().OrderByDescending(one => one.Value).Select(one => one.Key));
        }
    }

    /// <summary>True once a callback has known the name, also if the tenant has left since.</summary>
    public bool Has(string name) => _found.ContainsKey(name);

    public SourceMaker? SourceOf(string name) => _found.GetValueOrDefault(name)?.Finder.RecoverySource;

    /// <summary>Returns the connection limit that all tenants on one server share.</summary>
    public ServerGate GateOf(string server) => _gates.GetOrAdd(server, static (_, time) => new ServerGate(time), time);

    /// <summary>Returns the cached result of a callback if it is recent, and otherwise null.</summary>
    public Tenant? Recent(string name) =>
        _found.GetValueOrDefault(name) is { } known && time.NowMs() - known.FoundAtMs < KeptMs
            ? known
            : null;

    /// <summary>
    /// Finds a tenant, or returns null if no callback knows the name. A callback's exception propagates.
    /// </summary>
    public async Task<Tenant?> FindAsync(string name, CancellationToken cancel)
    {
        if (Recent(name) is { } recent)
        {
            return recent;
        }

        foreach (TenantFinder finder in finders)
        {
            // The callback may block, and must not work in the caller's transaction.
            if (await DetachedTask.Run(() => finder.FindAsync(name, cancel)).WaitAsync(cancel).ConfigureAwait(false)
                is [_, ..] text)
            {
                DatabaseDefinition found =
                    new(name, finder.Kind, ConnectionUrl.ToConnectionString(text, finder.Kind), "", "");
                return _found[name] = new Tenant(found, finder, time.NowMs());
            }
        }

        return null;
    }

    /// <summary>Finds the databases of a slot for recovery. False when a callback has failed.</summary>
    public async Task<bool> RecallAsync(IEnumerable<string> names)
    {
        using Deadline deadline = new(DatabaseLimits.Patience, time);
        Tuple<string, Exception>? failure = null;
        await Parallel.ForEachAsync(names, new ParallelOptions { MaxDegreeOfParallelism = CallsAtOnce }, RecallOneAsync)
            .ConfigureAwait(false);
        if (failure is var (name, cause))
        {
            DatabasesLog.TenantNotFound(
                logger, name, cause is OperationCanceledException ? "It has not returned in time." : cause.Message);
        }

        return failure is null;

        async ValueTask RecallOneAsync(string name, CancellationToken _)
        {
            try
            {
                if (await FindAsync(name, deadline.Token).ConfigureAwait(false) is { } tenant)
                {
                    Watch(tenant.Definition);
                }
            }
            catch (Exception e)
            {
                Interlocked.CompareExchange(ref failure, new(name, e), null);
            }
        }
    }

    /// <summary>Counts the tenants of a registry as in use, because a manager has started with that registry.</summary>
    public void Hold(DatabaseRegistry registry) => _registries[registry] = true;

    /// <summary>
    /// Ends <see cref="Hold"/>, but keeps the registry's tenants in use for a while. If the manager was fenced, this
    /// process may still prepare a branch in their databases.
    /// </summary>
    public void Release(DatabaseRegistry registry)
    {
        TenantsOf(registry).ToList().ForEach(Watch);
        _registries.TryRemove(registry, out _);
    }

    private void Watch(DatabaseDefinition tenant) => _watchedUntilMs[tenant] = time.NowMs() + WatchedMs;

    private IEnumerable<DatabaseDefinition> TenantsOf(DatabaseRegistry registry) =>
        registry.All.Where(one => one is { Connection.Length: > 0, OwnName: null } && Has(one.Name));
}
