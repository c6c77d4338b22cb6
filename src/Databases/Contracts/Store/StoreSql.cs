using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The statements of the store that differ between kinds of databases (ADR 0021). All values in them are numbers, or
/// ASCII text without quotes. Methods throw what the driver throws.
/// </summary>
internal abstract class StoreSql
{
    /// <summary>The name in the connection settings of the store's own sessions.</summary>
    public const string SessionName = "store";

    /// <summary>Stands for a slot's state. That holds keys, and traces record the text of a statement.</summary>
    public const string StateParameter = "@state";

    public abstract string Slots { get; }

    public abstract string Log { get; }

    /// <summary>Follows an INSERT into <see cref="Slots"/>, so that an existing row is no error.</summary>
    public abstract string UnlessPresent { get; }

    /// <summary>Limits each wait of the session for a table's lock to two seconds.</summary>
    public abstract string ShortLockWaits { get; }

    /// <summary>Begins a read-only snapshot. It leaves no setting behind in a pooler's session.</summary>
    public abstract string BeginSnapshot { get; }

    /// <summary>An expression for a row of <see cref="Slots"/>: 1 when its owner has a store session, else 0.</summary>
    public abstract string HasSession { get; }

    public abstract FactsQuery Facts { get; }

    /// <summary>An expression for <see cref="ServerState.Parse"/>; null where the server is not queried.</summary>
    public virtual string? ServerState => null;

    /// <summary>Identifies the oldest snapshot for <see cref="BatchReservation"/>; null where it needs none.</summary>
    public virtual string? OldestSnapshot => null;

    /// <summary>The server's timeline, or 0 if the server does not support <see cref="FollowsShutdown"/>.</summary>
    public virtual long TimelineOf(Func<string, string> ask) => 0;

    /// <summary>True when the server was promoted right after it had replayed a shutdown on that timeline.</summary>
    public virtual bool FollowsShutdown(long timeline, Func<string, string> ask) => false;

    /// <summary>True for the server's error that the database does not exist.</summary>
    public abstract bool IsMissing(Exception error);

    /// <summary>Finds out whether the database has the store, or could have it. The call changes nothing.</summary>
    /// <exception cref="StoreDeniedException">The user lacks a right.</exception>
    public abstract Task<StoreFacts> LookAsync(DbConnection connection, string application, CancellationToken cancel);

    /// <summary>Creates the tables if they are missing, and checks the user's rights to them.</summary>
    /// <exception cref="StoreDeniedException">The user lacks a right.</exception>
    public abstract Task CreateAsync(DbConnection connection, CancellationToken cancel);

    /// <summary>Prepares a new connection, and creates the tables if they are missing.</summary>
    /// <param name="connection">A connection to a primary.</param>
    /// <param name="tag">This process's tag.</param>
    /// <param name="isHeartbeat">False for the connection that writes the logs.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="StoreDeniedException">The user lacks a right.</exception>
    public abstract Task<StoreSession> OpenAsync(
        DbConnection connection, string tag, bool isHeartbeat, CancellationToken cancel);

    /// <summary>Makes the query for the facts of two tables. <see cref="ReadOrigin"/> takes its row.</summary>
    public abstract Task<string> OriginQueryAsync(
        DbConnection connection, string first, string second, CancellationToken cancel);

    /// <summary>Stores the part of that origin that the server may change without a restore.</summary>
    public virtual Task KeepOriginAsync(
        DbConnection connection, string first, string second, CancellationToken cancel) => Task.CompletedTask;

    public (string Identity, string Machine) ReadOrigin(DbDataReader row) =>
        Facts.ReadWithValue(row) is var (facts, numbers) ? (facts.IdentityOfTables(numbers), facts.Machine) : default;

    /// <summary>Returns the position and the bytes of a usable slot's batches, from its last snapshot on.</summary>
    public string BatchesOf(SlotRow slot) => $"SELECT position, batch FROM {Log} WHERE node = '{slot.Node}' "
        + $"AND position >= {slot.FirstPosition} ORDER BY position";

    /// <summary>Updates rows of <see cref="Slots"/> durably. It returns one row with their number.</summary>
    public abstract string Update(string set, string where);

    /// <summary>
    /// Returns SQL that runs <paramref name="query"/>, and raises the heartbeat counter of the rows that match
    /// <paramref name="where"/>. The result has the rows as they were before the update.
    /// </summary>
    public abstract string Beat(string query, string where);

    /// <summary>
    /// Returns SQL that updates a slot and writes its batch in one durable transaction. The SQL returns a row unless
    /// the writer is fenced.
    /// </summary>
    public abstract string Write(BatchWrite write);

    /// <summary>
    /// <see cref="Write"/> for any plain write, or null. Its parameters are the node, the mark, the two positions and
    /// the batch.
    /// </summary>
    public virtual string? PlainWrite => null;

    /// <summary>Ends the open transactions of processes, on the connection's server.</summary>
    public abstract Task EndSessionsAsync(DbConnection connection, IEnumerable<string> tags, CancellationToken cancel);

    /// <summary>
    /// Returns the process's tag and the idle time of each session that an application's recovery has here.
    /// </summary>
    /// <param name="connection">A session of this process's recovery.</param>
    /// <param name="node">The name that the sessions of all replicas have.</param>
    /// <param name="shownTag">If set, the session shows this tag to the other processes.</param>
    /// <param name="cancel">Ends the wait.</param>
    public Task<List<(string Tag, long IdleSeconds)>> ReadPollersAsync(
        DbConnection connection, NodeName node, string? shownTag, CancellationToken cancel) =>
        Sql.RowsAsync(connection, Pollers(node, shownTag), row => (TagOf(row.Text(0)), row.Number(1)), cancel);

    protected abstract string Pollers(NodeName node, string? shownTag);

    protected virtual string TagOf(string shown) => shown;

    /// <summary>Reads how the application uses slots. The database must have the store's tables.</summary>
    protected async Task<SlotUse> SlotsOfAsync(DbConnection connection, string application, CancellationToken cancel)
    {
        List<string> statuses = await Sql.RowsAsync(
            connection, $"SELECT DISTINCT status FROM {Slots} WHERE application = '{application}' LIMIT 10",
            row => row.Text(0), cancel).ConfigureAwait(false);
        return statuses switch { [] => SlotUse.None, [SlotRow.Free] => SlotUse.AllFree, _ => SlotUse.InUse };
    }
}

/// <summary>The slots that an application has in a database.</summary>
internal enum SlotUse
{
    None,
    AllFree,
    InUse,
}

/// <summary>The state of a database before the store creates anything in it.</summary>
/// <param name="HasTables">The database has the tables of the store.</param>
/// <param name="IsEmpty">The database has no table at all.</param>
/// <param name="Slots">The application's slots in the database.</param>
/// <param name="Objection">Why the database should not get the store, or null if it may.</param>
internal sealed record StoreFacts(bool HasTables, bool IsEmpty, SlotUse Slots, StoreObjection? Objection);

/// <summary>The server's state, as a heartbeat read it.</summary>
/// <param name="Started">Changes with each start of the server.</param>
/// <param name="IsSynchronous">The server has standbys, and a commit waits for every one of them.</param>
/// <param name="IsExclusive">A statement that drops, renames or copies the database waits for its sessions.</param>
internal sealed record ServerState(string Started, bool IsSynchronous, bool IsExclusive)
{
    public static ServerState Unknown { get; } = new("", false, false);

    /// <summary>The server sends its WAL to at least one receiver.</summary>
    public bool HasStandby { get; init; }

    /// <summary>See <see cref="PostgreSqlStandbys.Connected"/>.</summary>
    public IReadOnlyList<string> StandbyNames { get; init; } = [];

    public static ServerState Parse(string text) =>
        text.Split('/') is [string started, string sync, string exclusive, string standby, string names]
            ? new ServerState(started, sync == "t", exclusive == "t")
            {
                HasStandby = standby == "t",
                StandbyNames = PostgreSqlStandbys.Split(names),
            }
            : Unknown;
}

/// <summary>The store's database is being dropped or restored, or was created again and has no tables yet.</summary>
internal sealed class StoreMissingException(string message) : Exception(message);

/// <summary>What was found out about a new connection.</summary>
/// <param name="IsDirect">No connection pooler is in between.</param>
/// <param name="OriginQuery">Returns the identity and the machine of the store (<see cref="Fingerprint"/>).</param>
/// <param name="Before">Goes before each statement.</param>
/// <param name="After">Goes after each statement.</param>
internal sealed record StoreSession(bool IsDirect, string OriginQuery, string Before = "", string After = "");

/// <summary>One write to a log. Repeating the write changes nothing, and is again a durable commit.</summary>
/// <param name="Node">The slot.</param>
/// <param name="Mark">The writer's mark.</param>
/// <param name="From">The position that the slot must have.</param>
/// <param name="To">Its position afterwards.</param>
/// <param name="Batch">The log records.</param>
/// <param name="Snapshot">More assignments to the slot's columns; null where the batch is no snapshot.</param>
internal sealed record BatchWrite(
    string Node, long Mark, long From, long To, ReadOnlyMemory<byte> Batch, string? Snapshot)
{
    public string Hex => Convert.ToHexString(Batch.Span);

    /// <summary>The value of <see cref="StoreSql.StateParameter"/> in <see cref="Snapshot"/>.</summary>
    public string? State { get; init; }

    /// <summary>
    /// The number of empty batches that this write appends after its own (<see cref="BatchReservation"/>).
    /// </summary>
    public int Reserves { get; init; }

    /// <summary>
    /// The position of the empty batch that this write fills, or 0. A write that fills a batch only locks the slot's
    /// row.
    /// </summary>
    public long Fills { get; init; }

    /// <summary>
    /// The position of the batch that the previous write has filled, or 0. This write is rejected if that batch is
    /// empty.
    /// </summary>
    public long Follows { get; init; }

    /// <summary>The number of this batch.</summary>
    public long At => Fills > 0 ? Fills : To - Reserves;

    public bool IsPlain => this is { Snapshot: null, Reserves: 0, Fills: 0, Follows: 0 };

    public string Set =>
        $"position = {To}, beat = beat + {1 + Reserves}" + (Snapshot is null ? "" : $", {Snapshot}");

    public string Fence => $"node = '{Node}' AND mark = {Mark} AND position IN ({From}, {To})";
}

/// <summary>The tables of the store can be neither used nor created. The message says what to do.</summary>
internal sealed class StoreDeniedException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>True when the tables are known to exist, so they may hold slots that this user cannot see.</summary>
    public bool HasTables { get; init; }
}
