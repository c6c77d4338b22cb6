using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases of a process. It outlives the process's managers, and has one pool and one scanner for each database.
/// The log, the heartbeat and the outbox keep connections of their own, because they hold them for long.
/// </summary>
internal sealed class DatabaseCatalog(DatabasesOptions options) : IAsyncDisposable
{
    private static readonly TimeSpan UnresponsiveTimeout = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<DatabaseDefinition, SqlDatabase> _all = [];
    private readonly ConcurrentDictionary<string, SqlDatabase> _used = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, StandbyWatch> _standbys = new(StringComparer.Ordinal);

    public DatabasesOptions Options => options;

    public TimeProvider Time => options.Time;

    public DatabaseDrivers Drivers { get; } = new(options);

    /// <summary>The node name that goes into <see cref="SessionName"/>. The catalog's first user sets it.</summary>
    public NodeName? Node { get; set; }

    public string SessionName => field ??= DatabaseDrivers.SessionNameOf(Node?.Value ?? "recovery", options.SessionTag);

    /// <summary>Called with the result of every scan.</summary>
    public Action<SqlDatabase, IReadOnlyList<PreparedBranch>>? Scanned { get; set; }

    /// <summary>The configured databases, the databases added at run time, and the tenant databases in use.</summary>
    public IEnumerable<DatabaseDefinition> Definitions => Configured.Concat(options.Added.All);

    public DatabaseDefinition[] Configured => field ??= options.Definitions;

    /// <exception cref="DriverException">There is no such kind or driver. The message says what to do.</exception>
    public SqlDatabase this[DatabaseDefinition definition] => _all.GetOrAdd(
        definition with { Name = definition.OwnName ?? definition.Name, OwnName = null },
        static (own, catalog) => new(catalog, own),
        this);

    /// <summary>Records that the program's transactions use this database under its name.</summary>
    public void Use(SqlDatabase database)
    {
        if (_used.GetValueOrDefault(database.Name) != database)
        {
            _used[database.Name] = database;
        }
    }

    /// <summary>The standbys that are left out, as of the last readings.</summary>
    public IEnumerable<HealthProblem> StandbyProblems => _standbys.Values.Select(one => one.Problem)
        .OfType<HealthProblem>().OrderBy(one => one.Subject, StringComparer.Ordinal);

    /// <summary>Transactions, recovery and the log share one watch. Null if the engine has none.</summary>
    public StandbyWatch? StandbysOf(string name, XaDialect? dialect) => dialect?.StandbysOf(Time) is { } sql
        ? _standbys.GetOrAdd(
            name, _ => new(name, sql, options.Risks, Time) { IsDeclaredLossless = options.IsDeclaredLossless(name) })
        : null;

    /// <inheritdoc cref="FailoverWatch.Replicated"/>
    public ServerLook? ReplicatedOf(string name) =>
        _used.GetValueOrDefault(name) is { HasTimeline: true } sql ? sql.Failovers.Replicated : null;

    /// <summary>
    /// Queries all databases in parallel, and returns the errors of those that fail. A database that has just timed out
    /// gets a short timeout, so that it delays no takeover.
    /// </summary>
    public async Task<string[]> AskAllAsync(Func<SqlDatabase, CancellationToken, Task> ask, CancellationToken cancel)
    {
        string?[] errors = await Task.WhenAll(Definitions.Select(async one =>
        {
            // A tenant's connection may first have to wait for those of other tenants.
            using Deadline deadline = new(
                options.IsTenant(one.Name) ? 2 * DatabaseLimits.Patience : DatabaseLimits.ConnectTimeout, Time, cancel);
            try
            {
                if (this[one].IsSilent)
                {
                    deadline.Restart(UnresponsiveTimeout);
                }

                await ask(this[one], deadline.Token).WaitAsync(deadline.Token).ConfigureAwait(false);
                return null;
            }
            catch (Exception e) when (!cancel.IsCancellationRequested)
            {
                return $"{one.Name}: {e.Message}";
            }
        })).ConfigureAwait(false);
        return [.. errors.OfType<string>()];
    }

    /// <summary>Frees the cached objects and drivers of the unused tenants. They are created again on demand.</summary>
    public Task ForgetTenantsAsync(Func<DatabaseDefinition, bool> isUnused)
    {
        bool IsForgotten(DatabaseDefinition one) => options.IsTenant(one.Name) && isUnused(one);
        _all.Keys.Where(IsForgotten).ToList().ForEach(one => _standbys.TryRemove(one.Name, out _));
        _all.Keys.Where(IsForgotten).ToList().ForEach(one => _all.TryRemove(one, out _));
        _used.Where(one => IsForgotten(one.Value.Definition)).ToList().ForEach(one => _used.TryRemove(one));
        return Drivers.ForgetAsync(IsForgotten);
    }

    public Task CloseIdleAsync() => Task.WhenAll(_all.Values.Select(one => one.CloseIdleAsync()));

    public async ValueTask DisposeAsync()
    {
        await CloseIdleAsync().ConfigureAwait(false);
        await Drivers.ForgetAsync(static _ => true).ConfigureAwait(false);
    }
}
