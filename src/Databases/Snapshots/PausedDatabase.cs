using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// One database during the pauses of a <see cref="SnapshotBarrier"/>. One session holds the locks, and another runs the
/// queries. So the locking session is idle throughout a pause, and the server's idle timeout limits the whole pause.
/// </summary>
internal sealed class PausedDatabase(DatabaseDefinition definition, SnapshotSetup setup)
{
    /// <summary>PostgreSQL's code for a statement's timeout.</summary>
    private const string Timeout = "57014";

    private readonly DatabaseKind _kind = setup.Kinds.Find(definition.Kind) is { Snapshots: not null } kind ? kind
        : throw SnapshotRequest.Impossible($"{definition.Name} is not PostgreSQL, MariaDB or MySQL.");

    private SerialSession? _locks, _queries;
    private ServerFacts? _facts;
    private string _user = "";
    private string[] _wanted = [], _tables = [];
    private HashSet<string> _paused = [];
    private Task<string?>? _export;
    private bool _isDirect;

    /// <summary>True from the second attempt of a session on. A single attempt would gain nothing from it.</summary>
    private bool _prepares;

    public DatabaseDefinition Definition => definition;

    public string Name => definition.Name;

    /// <summary>All processes lock their databases in the order of this text.</summary>
    public string Identity => _facts!.Identity;

    /// <summary>The database's <see cref="Fingerprint"/>, without an address.</summary>
    public string Place => field ??= _facts!.PlaceAt(address: "");

    /// <summary>
    /// True after an error, which means that the database needs new sessions. For example, an open MySQL session does
    /// not see a later GRANT.
    /// </summary>
    public bool HasFailed { get; private set; }

    public CommitWatch Watch => field ??= Statements.NewWatch();

    public SnapshotSql Statements => _kind.Snapshots!;

    public bool HasDecisions => _tables.Contains(Statements.Decisions);

    private bool HasLog => _tables.Contains(Store.Log) && _tables.Contains(Store.Slots);

    private StoreSql Store => _kind.Store!;

    /// <summary>
    /// The tables that a pause locks. The table of slots is never locked, because heartbeats must continue.
    /// </summary>
    private string[] Locked => [.. _tables.Where(table => table != Store.Slots)];

    /// <summary>Opens the sessions, and finds the tables. A pooler has no session left once writers wait.</summary>
    public async Task PrepareAsync(bool decides, bool holdsOutbox, CancellationToken cancel)
    {
        if (_queries is null)
        {
            _queries = await ConnectAsync(cancel).ConfigureAwait(false);
            _facts = await AskAsync(c => Store.Facts.ReadAsync(c, default), cancel).ConfigureAwait(false);
            _user = (await RowsAsync(true, Statements.User, row => row.Text(0), cancel).ConfigureAwait(false))[0];
            _isDirect = await AskAsync(c => Statements.IsDirectAsync(c, default), cancel).ConfigureAwait(false);
        }
        else if (!_prepares && _isDirect && Statements.GainsFromPreparing)
        {
            _prepares = true;
            await ScanAsync(cancel).ConfigureAwait(false); // its first use would be during the pause
        }

        _export = null;
        _wanted = decides ? [Statements.Decisions, Store.Log, Store.Slots] : [];
        _wanted = holdsOutbox ? [_kind.Messages!.Outbox, .. _wanted] : _wanted;
        _tables = await AskAsync(c => Statements.BeginQueriesAsync(c, _wanted, _prepares), cancel)
            .ConfigureAwait(false);
        if (Locked.Length > 0)
        {
            _locks ??= await ConnectAsync(cancel).ConfigureAwait(false);
        }
    }

    public Task EnterQueueAsync(CancellationToken cancel) => Locked.Length == 0
        ? Task.CompletedTask
        : NameBlockerAsync(
            DoAsync(_locks!, connection => Statements.EnterQueueAsync(connection, Locked), cancel),
            Statements.Blocker(Locked, isQueue: true), cancel);

    public Task LockOutboxAsync(CancellationToken cancel) => LockAsync(Locked.Where(IsOutbox), cancel);

    public Task LockDecisionsAsync(CancellationToken cancel) => LockAsync(Locked.Where(one => !IsOutbox(one)), cancel);

    /// <summary>Releases the locks. Success proves that the locks were held until now.</summary>
    public Task UnlockAsync(CancellationToken cancel) =>
        Locked.Length == 0 ? Task.CompletedTask : ExecuteAsync(_locks!, Statements.Unlock, cancel);

    public Task LeaveQueueAsync(CancellationToken cancel) =>
        Locked.Length == 0 ? Task.CompletedTask : ExecuteAsync(_locks!, Statements.LeaveQueue, cancel);

    /// <summary>Exports one snapshot for all readers of this pause. Null if the server cannot do that.</summary>
    public Task<string?> ExportAsync(CancellationToken cancel) => _export ??= Statements.Export is { } export
        ? AskAsync(async c => (string?)await Sql.ScalarAsync(c, export, default).ConfigureAwait(false), cancel)
        : Task.FromResult<string?>(null);

    /// <summary>Ends the transaction of the queries, and with it the exported snapshot.</summary>
    public Task EndSnapshotAsync(CancellationToken cancel) => ExecuteAsync(_queries!, "ROLLBACK", cancel);

    /// <summary>
    /// Hands the query session and its open transaction to the caller. Afterwards this object may only be closed.
    /// </summary>
    public SerialSession DetachQueries() => Interlocked.Exchange(ref _queries, null)!;

    /// <summary>Runs a query in the query session.</summary>
    public Task<T> AskAsync<T>(Func<DbConnection, Task<T>> query, CancellationToken cancel) =>
        RunAsync(_queries!, query, cancel);

    /// <summary>The same for statements that every attempt repeats.</summary>
    public Task<List<T>> RepeatedRowsAsync<T>(string text, Func<DbDataReader, T> read, CancellationToken cancel) =>
        AskAsync(c => Sql.RowsAsync(c, text, _prepares, read, default), cancel);

    /// <summary>
    /// Fails if one of Ccr's tables was created during the pause, because that table was not locked. Call it after the
    /// snapshots of all databases were taken.
    /// </summary>
    public async Task RequireSameTablesAsync(CancellationToken cancel)
    {
        string[] missing = [.. _wanted.Except(_tables)];
        if (missing.Length > 0
            && await AskAsync(c => Statements.ExistingAsync(c, missing, _prepares), cancel).ConfigureAwait(false)
                is [var made, ..])
        {
            throw SnapshotRequest.NotNow($"The table {made} was just created in {Name}.");
        }
    }

    public Task WatchBeforePauseAsync(FrozenLogs logs, CancellationToken cancel)
    {
        _paused = [.. logs.OwnersIn(this).Append(_isDirect ? setup.Tag : "")
            .Where(tag => tag.Length > 0 && tag.All(char.IsAsciiHexDigit))];
        return WatchAsync(Watch.BeforePauseAsync, cancel);
    }

    /// <summary>Runs one of the steps of <see cref="Watch"/>.</summary>
    public Task WatchAsync(Func<DbConnection, IReadOnlySet<string>, Task> step, CancellationToken cancel) =>
        DoAsync(_queries!, connection => step(connection, _paused), cancel);

    public async Task<PreparedBranch[]> ScanAsync(CancellationToken cancel) =>
    [
        .. (await AskAsync(c => _kind.Dialect.ScanAsync(c, _prepares, default), cancel).ConfigureAwait(false))
            .Where(one => one.IsHere),
    ];

    /// <summary>
    /// Returns the transactions among <paramref name="actions"/> that this database has decided to commit.
    /// </summary>
    public Task<List<Guid>> CommittedAsync(Guid[] actions, CancellationToken cancel) => RowsAsync(
        actions.Length > 0 && HasDecisions,
        $"SELECT concat(action, '') FROM {Statements.Decisions} WHERE committed "
        + $"AND action IN ('{string.Join("','", actions)}')",
        row => Guid.Parse(row.Text(0)), cancel);

    /// <summary>Another application may keep marks in a database that never decides for this one.</summary>
    public Task<bool> MayHaveMarksAsync(CancellationToken cancel) => _wanted.Contains(Statements.Decisions)
        ? Task.FromResult(HasDecisions)
        : AskAsync(Statements.MayReadDecisionsAsync, cancel);

    public Task<List<SlotRow>> SlotsAsync(CancellationToken cancel) => HasLog
        ? RepeatedRowsAsync($"SELECT {SlotRow.Columns}, 0, {SlotRow.Details} FROM {Store.Slots}", SlotRow.Read, cancel)
        : Task.FromResult<List<SlotRow>>([]);

    public Task<List<(long Position, byte[] Batch)>> BatchesAsync(SlotRow slot, CancellationToken cancel) => RowsAsync(
        slot.FirstPosition > 0, Store.BatchesOf(slot), row => (row.Number(0), (byte[])row.GetValue(1)), cancel);

    public Task CloseAsync() =>
        Task.WhenAll(_locks?.CloseAsync() ?? Task.CompletedTask, _queries?.CloseAsync() ?? Task.CompletedTask);

    private bool IsOutbox(string table) => table == _kind.Messages!.Outbox;

    private Task LockAsync(IEnumerable<string> tables, CancellationToken cancel) =>
        tables.ToArray() is not [_, ..] some ? Task.CompletedTask : NameBlockerAsync(
            ExecuteAsync(_locks!, Statements.Lock(some), cancel), Statements.Blocker(some, isQueue: false), cancel);

    private async Task NameBlockerAsync(Task locking, string? query, CancellationToken cancel)
    {
        try
        {
            await locking.ConfigureAwait(false);
        }
        catch (CcrRefusedException e) when (query is not null && e.InnerException is DbException { SqlState: Timeout })
        {
            List<string?> rows = await RowsAsync(
                true, query, row => row.FieldCount == 1 ? null : $"{row.Text(1)} is locked by {row.Text(0)}", cancel)
                .ConfigureAwait(false);
            throw rows is [.., { } blocker]
                ? SnapshotRequest.NotNow($"In {Name}, {Printable.Of(blocker)}.", e.InnerException)
                : e;
        }
    }

    private Task<SerialSession> ConnectAsync(CancellationToken cancel) => ExplainAsync(OpenAsync(cancel));

    private async Task<SerialSession> OpenAsync(CancellationToken cancel)
    {
        DbConnection connection = await setup.ConnectAsync(definition, cancel).ConfigureAwait(false);
        try
        {
            await _kind.Dialect.SetUpOwnSessionAsync(connection, cancel).ConfigureAwait(false);
            return new SerialSession(connection);
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private Task<List<T>> RowsAsync<T>(
        bool isNeeded, string query, Func<DbDataReader, T> read, CancellationToken cancel) =>
        isNeeded ? AskAsync(c => Sql.RowsAsync(c, query, read, default), cancel) : Task.FromResult<List<T>>([]);

    private Task<int> ExecuteAsync(SerialSession session, string statements, CancellationToken cancel) =>
        RunAsync(session, c => Sql.ExecuteAsync(c, statements, default), cancel);

    private Task<bool> DoAsync(SerialSession session, Func<DbConnection, Task> step, CancellationToken cancel) =>
        RunAsync(
            session,
            async connection =>
            {
                await step(connection).ConfigureAwait(false);
                return true;
            },
            cancel);

    private Task<T> RunAsync<T>(SerialSession session, Func<DbConnection, Task<T>> run, CancellationToken cancel) =>
        ExplainAsync(session.RunAsync(run, cancel));

    private async Task<T> ExplainAsync<T>(Task<T> step)
    {
        try
        {
            return await step.ConfigureAwait(false);
        }
        catch (DbException e)
            when (_facts is not null && Statements.GrantFor(e, _facts.Name, _user, _tables) is { } grant)
        {
            HasFailed = true;
            throw SnapshotRequest.Impossible(
                $"The user lacks a privilege in {Name}. An administrator can run: {grant}", e);
        }
        catch (Exception e)
        {
            HasFailed = true;
            throw SnapshotRequest.NotNow(
                e is OperationCanceledException or DbException { SqlState: Timeout }
                    ? $"{Name} has not answered in time, or another session has locked Ccr's tables there."
                    : $"{Name}: {Printable.Clause(e.Message)}.",
                e);
        }
    }
}
