using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The rows of one application in the tables of the store. Every change compares the row's mark, and can be repeated.
/// Methods block, and throw as <see cref="StoreConnection.Run"/> does.
/// </summary>
internal sealed class SlotTable(
    StoreDatabases databases, string application, Func<bool, IStoreConnection>? connect = null) : IDisposable
{
    private readonly StoreSql _sql = databases.StoreSql;
    private readonly IStoreConnection _heartbeat = connect?.Invoke(true) ?? new StoreConnection(databases, true);
    private readonly IStoreConnection _writer = connect?.Invoke(false) ?? new StoreConnection(databases, false);
    private volatile string _origin = "";

    /// <summary>The store's <see cref="Fingerprint"/> when it was last read.</summary>
    public string Origin => _origin;

    /// <summary>No connection pooler is in between.</summary>
    public bool IsDirect => _heartbeat.IsDirect;

    /// <summary>The server's state at the last heartbeat that read a row.</summary>
    public ServerState Server { get; private set; } = ServerState.Unknown;

    /// <summary>True if the server has a standby for which it does not wait itself.</summary>
    public bool HasAsynchronousStandby => Server == ServerState.Unknown
        ? databases.Standbys is { IsAsynchronous: true }
        : Server is { IsSynchronous: false, StandbyNames: [_, ..] };

    private string FromOwnRows => $"FROM {_sql.Slots} WHERE application = '{application}'";

    private string All => $"SELECT {SlotRow.Columns}, {_sql.HasSession} {FromOwnRows}";

    /// <summary>Reads <see cref="Origin"/> again.</summary>
    public string ReadOrigin(bool isHeartbeat, CancellationToken cancel) =>
        _origin = (isHeartbeat ? _heartbeat : _writer).ReadOrigin(cancel);

    /// <summary>Reads all rows, and then raises the beat of those that still have these marks.</summary>
    public List<SlotRow> Beat(IReadOnlyList<(string Node, long Mark)> own, CancellationToken cancel)
    {
        string? state = _sql.ServerState;
        string all = state is null ? All : $"SELECT {SlotRow.Columns}, {_sql.HasSession}, {state} {FromOwnRows}";
        string mine = string.Join(" OR ", own.Select(one => RowCondition(one.Node, one.Mark)));
        return _heartbeat.Run(
            own.Count == 0 ? all : _sql.Beat(all, $"({mine})"),
            row =>
            {
                Server = state is null ? Server : ServerState.Parse(row.Text(row.FieldCount - 1));
                return SlotRow.Read(row);
            },
            cancel);
    }

    /// <summary>Reads the marks of all rows on the heartbeat's connection, without a write.</summary>
    public List<long> Marks(CancellationToken cancel) =>
        _heartbeat.Run($"SELECT mark {FromOwnRows}", row => row.Number(0), cancel);

    public List<SlotRow> List(CancellationToken cancel) => _writer.Run(All, SlotRow.Read, cancel);

    /// <summary>One row with its details, or null.</summary>
    public SlotRow? Find(string node, CancellationToken cancel) => _writer.Run(
        $"SELECT {SlotRow.Columns}, {_sql.HasSession}, {SlotRow.Details} FROM {_sql.Slots} WHERE node = '{node}'",
        SlotRow.Read, cancel).FirstOrDefault();

    /// <summary>Adds a free slot without a log, unless it exists.</summary>
    public void Add(string node, CancellationToken cancel) => _writer.Run(
        $"INSERT INTO {_sql.Slots} (application, {SlotRow.Names}, {SlotRow.Details}) VALUES ('{application}', "
        + $"'{node}', {SlotRow.CurrentFormat}, '', 0, 0, 0, 0, '{SlotRow.Free}', '', '', 0, 0, '', '', '') "
        + _sql.UnlessPresent,
        row => 0, cancel);

    /// <summary>Replaces a row, unless it has changed since it was read. The position stays.</summary>
    public bool TryTake(SlotRow seen, SlotRow taken, CancellationToken cancel) =>
        _writer.WriteReplicated(() => Take(seen, taken, cancel), Server, cancel);

    private bool Take(SlotRow seen, SlotRow taken, CancellationToken cancel) => Update(
        $"log_id = '{taken.Log}', epoch = {taken.Epoch}, mark = {taken.Mark}, first_position = {taken.FirstPosition}, "
        + $"status = '{SlotRow.Taken}', origin = '{taken.Origin}', owner = '{taken.Owner}', "
        + $"direct = {(taken.IsDirect ? 1 : 0)}, resources = '{SlotRow.TextOf(taken.Resources)}', "
        + $"takeovers = '{string.Join(' ', taken.Takeovers)}', state = {StoreSql.StateParameter}",
        $"node = '{seen.Node}' AND (mark = {taken.Mark} "
        + $"OR mark = {seen.Mark} AND beat = {seen.Beat} AND position = {seen.Position})", cancel,
        SlotRow.TextOf(taken.State));

    /// <summary>The batches of a slot since its last snapshot, in order.</summary>
    public List<(long Position, byte[] Batch)> ReadLog(SlotRow slot, CancellationToken cancel) =>
        slot.FirstPosition == 0 ? [] : _writer.Run(
            _sql.BatchesOf(slot), row => (row.Number(0), (byte[])row.GetValue(1)), cancel);

    /// <summary>True for a batch that is reserved, and not filled. The query uses the heartbeat's connection.</summary>
    public bool IsEmpty(string node, long position, CancellationToken cancel) => _heartbeat.Run(
        $"SELECT 1 FROM {_sql.Log} WHERE node = '{node}' AND position = {position} AND batch = ''", row => 0, cancel)
        .Count > 0;

    /// <summary>False when the row has another mark or another position.</summary>
    public bool TryWrite(BatchWrite write, CancellationToken cancel) =>
        _writer.WriteReplicated(() => _writer.TryWrite(_sql, write, cancel), Server, cancel);

    /// <summary>Changes nothing but the beat. False when the row has another mark.</summary>
    public bool TryConfirm(string node, long mark, CancellationToken cancel) =>
        Update($"mark = {mark}", RowCondition(node, mark), cancel);

    /// <summary>
    /// Sets the slot's status. If <paramref name="state"/> is not null, it replaces the slot's state.
    /// </summary>
    public void Release(string node, long mark, string status, CancellationToken cancel, string? state = null) =>
        Update(
            $"status = '{status}'" + (state is null ? "" : $", state = {StoreSql.StateParameter}"),
            RowCondition(node, mark),
            cancel, state);

    /// <summary>Fences the owner and sets the status, unless the row has changed since it was read.</summary>
    public bool TryFence(SlotRow seen, string status, CancellationToken cancel) => Update(
        $"status = '{status}', epoch = {seen.Epoch + 1}, mark = {SlotRow.NewMark()}",
        $"{RowCondition(seen.Node, seen.Mark)} AND beat = {seen.Beat} AND position = {seen.Position}", cancel);

    /// <summary>Runs a query, and returns the text of its first row.</summary>
    public string QueryText(string query, bool isHeartbeat, CancellationToken cancel) =>
        (isHeartbeat ? _heartbeat : _writer).Run(query, row => row.Text(0), cancel).FirstOrDefault("");

    /// <summary>Keeps everybody from recovering a slot. False when the row has another mark.</summary>
    public bool TryDistrust(string node, long mark, string why, CancellationToken cancel) =>
        Update($"origin = '{why}'", RowCondition(node, mark), cancel);

    /// <summary>
    /// Marks all slots as old copies, so that nobody recovers them. Living owners write their logs again.
    /// </summary>
    public void DistrustAll(CancellationToken cancel) => Update(
        $"origin = '{SlotRow.OldCopy}'", $"application = '{application}' AND format = {SlotRow.CurrentFormat}", cancel);

    /// <summary>Replaces the origin of a slot, unless its mark or its origin has changed.</summary>
    public void SetOrigin(SlotRow row, string origin, LosslessFailover? failover, CancellationToken cancel)
    {
        // Of two values with one name, the first counts.
        string state = failover is null ? ""
            : $", state = concat('{SlotRow.TextOf([new(LosslessFailover.StateName, failover.Value)])} ', state)";
        Update(
            $"origin = '{origin}'{state}", $"{RowCondition(row.Node, row.Mark)} AND origin = '{row.Origin}'", cancel);
    }

    /// <summary>Closes the connections. The next statement opens one again.</summary>
    public void Dispose()
    {
        Server = ServerState.Unknown;
        _heartbeat.Dispose();
        _writer.Dispose();
    }

    private static string RowCondition(string node, long mark) => $"(node = '{node}' AND mark = {mark})";

    private bool Update(string set, string where, CancellationToken cancel, string? state = null) =>
        _writer.Run(_sql.Update($"{set}, beat = beat + 1", where), row => row.Number(0), cancel, state) is [> 0];
}
