using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A database of the <see cref="DatabaseCatalog"/>. All recovery in the process shares its pool.</summary>
internal sealed class SqlDatabase : IDatabase
{
    private const int SilentAfterMs = 4_000, SilentForMs = 30_000;

    private readonly XaDialect _dialect;
    private readonly DatabaseCatalog _catalog;
    private readonly ConnectionPool _pool;
    private readonly BranchScanner _scanner;
    private readonly TimelineWatch _timeline;
    private long _silentUntilMs, _refreshedStart;
    private int _isWalReported;

    /// <exception cref="DriverException">There is no such kind or driver. The message says what to do.</exception>
    public SqlDatabase(DatabaseCatalog catalog, DatabaseDefinition definition)
    {
        (_catalog, Definition, Kind) = (catalog, definition, catalog.Drivers.KindOf(definition));
        (_dialect, _timeline) = (Kind.Dialect, new TimelineWatch(Kind.Dialect));
        _ = catalog.Drivers.Connector(definition, catalog.SessionName, null);
        _pool = new ConnectionPool(() => Connect(null), AdmitAsync, catalog.Time)
        {
            Gate = catalog.Drivers.GateOf(definition),
        };
        _scanner = new BranchScanner(_pool, _dialect, catalog.Time);
        Failovers = new FailoverWatch(_dialect, catalog.Time);
        Standbys = catalog.StandbysOf(Name, _dialect);
        Store = _dialect.DecisionsOf(() => Connect(null));
        Decisions = Store is null ? null : new SqlDecisions(this, Store, catalog.SessionName);
    }

    public DatabaseDefinition Definition { get; }

    public string Name => Definition.Name;

    public DatabaseKind Kind { get; }

    /// <summary>The host, the port and the database of its connection string.</summary>
    public string Address => field ??= _catalog.Drivers.AddressOf(Definition);

    public string Product => _dialect.Product;

    public bool EndsOwnersFirst => _dialect.EndsOwnersFirst;

    /// <inheritdoc cref="TimelineWatch.Started"/>
    public long Started => _timeline.Started;

    /// <summary>True if a recent scan has timed out, and none has succeeded since.</summary>
    public bool IsSilent => _catalog.Time.NowMs() < Volatile.Read(ref _silentUntilMs);

    /// <summary>False where <see cref="Failovers"/> cannot look at the server.</summary>
    public bool HasTimeline => _timeline.IsKnown;

    public FailoverWatch Failovers { get; }

    /// <summary>Null unless the engine reports its standbys.</summary>
    public StandbyWatch? Standbys { get; }

    public IDecisionStore? Store { get; }

    public IDecisions? Decisions { get; }

    public async Task<IReadOnlyList<PreparedBranch>> ScanAsync(CancellationToken cancel)
    {
        long began = _catalog.Time.NowMs();
        try
        {
            IReadOnlyList<PreparedBranch> shown = await _scanner.ScanAsync(cancel).ConfigureAwait(false);
            Volatile.Write(ref _silentUntilMs, 0);
            _catalog.Scanned?.Invoke(this, shown);
            return shown;
        }
        catch (Exception) when (_catalog.Time.NowMs() is var now && now - began >= SilentAfterMs)
        {
            Volatile.Write(ref _silentUntilMs, now + SilentForMs);
            throw;
        }
    }

    public async Task<EndResult> EndAsync(string name, bool commit, CancellationToken cancel)
    {
        try
        {
            return await _pool.UseAsync(
                c => commit ? CommitAsync(c, name, cancel) : _dialect.RollbackPreparedAsync(c, name, cancel),
                static end => end.End == Xa.BranchEnd.Unknown
                    && end.Exception is not DbException { SqlState.Length: 5 },
                cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancel.IsCancellationRequested)
        {
            return new EndResult(Xa.BranchEnd.Unknown, _dialect.Translate(e), e); // no connection, or no standby
        }
    }

    public Task<BackendState> StateOfBackendAsync(int backend, CancellationToken cancel) =>
        UseAsync(c => _dialect.StateOfBackendAsync(c, backend, cancel), cancel);

    public Task<bool> EndBackendAsync(int backend, CancellationToken cancel) =>
        UseAsync(c => _dialect.EndBackendAsync(c, backend, cancel), cancel);

    public Task<IReadOnlyList<TransactionFate>> FatesAsync(IReadOnlyList<BranchNote> notes, CancellationToken cancel) =>
        UseAsync(c => _dialect.FatesAsync(c, notes, cancel), cancel);

    /// <summary>
    /// The wait says nothing about a scan of the server before a failover. So both use one connection, and the start
    /// time is compared, because a pooler can change the server between two statements.
    /// </summary>
    public Task<IReadOnlyList<PreparedBranch>> ScanDurablyAsync(CancellationToken cancel) => UseAsync(
        async connection =>
        {
            IReadOnlyList<PreparedBranch> shown = await _dialect.ScanAsync(connection, cancel).ConfigureAwait(false);
            await _dialect.AwaitStandbysAsync(connection, cancel).ConfigureAwait(false);
            await Standbys.AwaitIfAnyAsync(connection, cancel).ConfigureAwait(false);
            return await _dialect.StartedAsync(connection, cancel).ConfigureAwait(false) == TimelineWatch.Of(connection)
                ? shown
                : throw new IOException("The server has changed during the scan.");
        },
        cancel);

    /// <inheritdoc cref="ConnectionPool.RepeatAsync"/>
    public Task<T> UseAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel) =>
        _pool.RepeatAsync(use, cancel);

    /// <inheritdoc cref="ConnectionPool.RepeatAsync"/>
    public Task RunAsync(Func<DbConnection, Task> use, CancellationToken cancel) => UseAsync(
        async connection =>
        {
            await use(connection).ConfigureAwait(false);
            return true;
        },
        cancel);

    /// <summary>Reads the standbys of a server that has restarted, or is another one.</summary>
    /// <param name="isWanted">Also reads them if the server may have some. A tenant's must be known to.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task RefreshStandbysAsync(bool isWanted, CancellationToken cancel)
    {
        long started = Started;
        if (Standbys is { } watch && ((watch.WasRead && started != Volatile.Read(ref _refreshedStart))
            || (isWanted && (watch.HasStandbys || Failovers.Replicated is not null
                || (watch.IsStale && !_catalog.Options.IsTenant(Name))))))
        {
            await RunAsync(connection => watch.RefreshAsync(connection, cancel), cancel).ConfigureAwait(false);
        }

        Volatile.Write(ref _refreshedStart, started);
    }

    public string? TakeWarning() => _timeline.TakeWarning();

    /// <summary>True once if the server rejects WAL functions. All managers of the process share this.</summary>
    public bool TakeWalWarning() =>
        (_timeline.IsRejected || Failovers.IsRejected) && Interlocked.Exchange(ref _isWalReported, 1) == 0;

    public Task<IReadOnlyList<OrphanDetails>> OrphansAsync(CancellationToken cancel) =>
        UseAsync(c => _dialect.OrphansAsync(c, cancel), cancel);

    public async Task<IReadOnlyList<RegistrationFinding>> CheckAsync(int branches, CancellationToken cancel) =>
    [
        .. (await _pool.UseAnyAsync(c => _dialect.CheckAtRegistrationAsync(c, branches, cancel), cancel)
            .ConfigureAwait(false)).Where(one => !(one.IsOfPrepare && _catalog.Options.NeverPrepared.Contains(Name))),
    ];

    public Task<string?> IdentityAsync(CancellationToken cancel) => _dialect.HasIdentity
        ? UseAsync(c => _dialect.IdentityAsync(c, cancel), cancel)
        : Task.FromResult<string?>(null);

    public async Task<bool> IsDroppedAsync(string identity, CancellationToken cancel)
    {
        if (_dialect.Neighbour is not { } neighbour)
        {
            return false;
        }

        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            return await new ValueTask<DbConnection>(ConnectWait.OpenAsync(Connect(neighbour), cancel))
                .UseAsync(connection => _dialect.IsDroppedAsync(connection, identity, cancel)).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            return false;
        }
    }

    public string Quoted(string name) => _dialect.Quoted(name);

    public string EndingByHand(PreparedBranch branch) => _dialect.EndingByHand(branch);

    public string Explain(Exception failure) => failure is TimeoutException
        ? $"{_dialect.Product} does not answer: {failure.Message}"
        : _dialect.Translate(failure).Text;

    public Task CloseIdleAsync() => _pool.CloseRestingAsync();

    /// <summary>The log forgets a commit that is confirmed, so a failover must not bring its branch back.</summary>
    private async Task<EndResult> CommitAsync(DbConnection connection, string name, CancellationToken cancel)
    {
        EndResult end = await _dialect.CommitPreparedAsync(connection, name, cancel).ConfigureAwait(false);
        await (end.End == Xa.BranchEnd.Done ? Standbys : null).AwaitIfAnyAsync(connection, cancel)
            .ConfigureAwait(false);
        return end;
    }

    /// <summary>The connector is looked up each time, because that of a forgotten tenant is disposed of.</summary>
    private DbConnection Connect(string? database) =>
        _catalog.Drivers.Connector(Definition, _catalog.SessionName, database)();

    private async Task AdmitAsync(DbConnection connection, CancellationToken cancel)
    {
        await _dialect.SetUpOwnSessionAsync(connection, cancel).ConfigureAwait(false);
        await _timeline.AdmitAsync(connection, cancel).ConfigureAwait(false);
    }
}
