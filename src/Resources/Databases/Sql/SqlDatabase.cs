using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A database behind an ADO.NET driver.</summary>
internal sealed class SqlDatabase : IDatabase
{
    private readonly XaDialect _dialect;
    private readonly ConnectionPool _pool;
    private readonly TimelineWatch _timeline;
    private readonly Func<DbConnection>? _neighbour;

    /// <summary>A database that is not connected to yet.</summary>
    /// <param name="dialect">Its words.</param>
    /// <param name="make">Makes a connection that is not open.</param>
    /// <param name="program">What the connections call themselves, where the database keeps that.</param>
    /// <param name="time">The clock of waits.</param>
    /// <param name="neighbour">Makes one to another database of the server; null where that says nothing.</param>
    /// <param name="gate">Null unless it is a tenant's.</param>
    public SqlDatabase(
        XaDialect dialect, Func<DbConnection> make, string program, TimeProvider time,
        Func<DbConnection>? neighbour = null, ServerGate? gate = null)
    {
        _dialect = dialect;
        _neighbour = neighbour;
        _timeline = new TimelineWatch(dialect);
        _pool = new ConnectionPool(make, AdmitAsync, time) { Gate = gate };
        Decisions = dialect.DecisionsOf(make) is { } store
            ? new SqlDecisions(_pool, store, program) { DecidesAssisted = dialect.CanDecide }
            : null;
    }

    /// <inheritdoc/>
    public string Product => _dialect.Product;

    /// <inheritdoc/>
    public bool EndsOwnersFirst => _dialect.EndsOwnersFirst;

    /// <inheritdoc/>
    public IDecisions? Decisions { get; }

    public bool IsNeverPrepared { get; init; }

    /// <inheritdoc/>
    public Task<IReadOnlyList<PreparedBranch>> ScanAsync(CancellationToken cancel) =>
        _pool.UseAsync(c => _dialect.ScanAsync(c, cancel), null, cancel);

    /// <inheritdoc/>
    public async Task<EndResult> EndAsync(string name, bool commit, CancellationToken cancel)
    {
        try
        {
            return await _pool.UseAsync(
                c => commit
                    ? _dialect.CommitPreparedAsync(c, name, cancel)
                    : _dialect.RollbackPreparedAsync(c, name, cancel),
                static end => end.End == BranchEnd.Unknown && end.Exception is not DbException { SqlState.Length: 5 },
                cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancel.IsCancellationRequested)
        {
            return new EndResult(BranchEnd.Unknown, _dialect.Translate(e), e); // there was no connection to be had
        }
    }

    /// <inheritdoc/>
    public Task<BackendState> StateOfBackendAsync(int backend, CancellationToken cancel) =>
        _pool.UseAsync(c => _dialect.StateOfBackendAsync(c, backend, cancel), null, cancel);

    /// <inheritdoc/>
    public Task<bool> EndBackendAsync(int backend, CancellationToken cancel) =>
        _pool.UseAsync(c => _dialect.EndBackendAsync(c, backend, cancel), null, cancel);

    /// <inheritdoc/>
    public Task<IReadOnlyList<TransactionFate>> FatesAsync(IReadOnlyList<BranchNote> notes, CancellationToken cancel) =>
        _pool.UseAsync(c => _dialect.FatesAsync(c, notes, cancel), null, cancel);

    /// <inheritdoc/>
    public Task AwaitStandbysAsync(CancellationToken cancel) => _pool.UseAsync(
        async c =>
        {
            await _dialect.AwaitStandbysAsync(c, cancel).ConfigureAwait(false);
            return true;
        },
        null, cancel);

    /// <summary>Runs several statements on one connection.</summary>
    public Task<T> UseAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel) =>
        _pool.UseAsync(use, null, cancel);

    /// <inheritdoc/>
    public string? TakeWarning() => _timeline.TakeWarning();

    /// <inheritdoc/>
    public Task<IReadOnlyList<OrphanDetails>> OrphansAsync(CancellationToken cancel) =>
        _pool.UseAsync(c => _dialect.OrphansAsync(c, cancel), null, cancel);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<RegistrationFinding>> CheckAsync(int branches, CancellationToken cancel) =>
    [
        .. (await _pool.UseAnyAsync(c => _dialect.CheckAtRegistrationAsync(c, branches, cancel), cancel)
            .ConfigureAwait(false)).Where(one => !(one.IsOfPrepare && IsNeverPrepared)),
    ];

    /// <inheritdoc/>
    public Task<string?> IdentityAsync(CancellationToken cancel) => _dialect.HasIdentity
        ? _pool.UseAsync(c => _dialect.IdentityAsync(c, cancel), null, cancel)
        : Task.FromResult<string?>(null);

    /// <inheritdoc/>
    public async Task<bool> IsDroppedAsync(string identity, CancellationToken cancel)
    {
        if (_neighbour is null)
        {
            return false;
        }

        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            DbConnection connection = await ConnectWait.OpenAsync(_neighbour(), cancel).ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                return await _dialect.IsDroppedAsync(connection, identity, cancel).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public string Quoted(string name) => _dialect.Quoted(name);

    /// <inheritdoc/>
    public string EndingByHand(PreparedBranch branch) => _dialect.EndingByHand(branch);

    /// <inheritdoc/>
    public string Explain(Exception failure) => failure is TimeoutException
        ? $"{_dialect.Product} does not answer: {failure.Message}"
        : _dialect.Translate(failure).Text;

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _pool.DisposeAsync();

    private async Task AdmitAsync(DbConnection connection, CancellationToken cancel)
    {
        await _dialect.SetUpOwnSessionAsync(connection, cancel).ConfigureAwait(false);
        await Primary.RequireAsync(_dialect, connection, cancel).ConfigureAwait(false);
        await _timeline.LookAsync(connection, cancel).ConfigureAwait(false);
    }
}
