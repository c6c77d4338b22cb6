using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Messages;

/// <summary>
/// The local, delayed and compensating messages of one application (ADR 0050). Each row waits in a lane until its
/// retry time. Methods throw what the driver throws.
/// </summary>
/// <param name="sql">The database's statements.</param>
/// <param name="application">A name that needs no escaping.</param>
internal sealed class JobTable(MessageSql sql, string application) : OutboxTable(sql, application)
{
    /// <summary>The lane of the rows whose transactions are not known to have ended in all databases.</summary>
    public const string Unsettled = "new";

    /// <summary>The lanes of the rows that are sent again when they are due: to a handler, or to the broker.</summary>
    public const string DueLocally = "due-local", DueForBroker = "due-broker";

    /// <summary>How long other replicas leave a new row to its writer.</summary>
    public const int ReservedMs = 2_000;

    /// <summary>A younger compensation may belong to a transaction that still runs.</summary>
    private const int OverdueMs = 120_000;

    private const string Inserted =
        "(application, id, destination, headers, body, action, origin, lane, target, compensates, message_key, "
        + "needs_inbox, key_hash, due_ms, created_at, retry_at)";

    public override string Name => Statements.Jobs;

    /// <summary>The column created_at of a delayed message has the time at which it is due.</summary>
    public override string Pending =>
        $"{Own} AND created_at <= {Now} AND NOT (compensates AND lane = '{Unsettled}' AND NOT {IsOld})";

    public override string Revival => $"dead = false, attempts = 0, claims = 0, error = NULL, retry_at = {Now}";

    private string IsOld => $"({Statements.AgeMs("created_at")} >= {OverdueMs})";

    private string Now => Statements.StatementTime;

    /// <summary>The lane of a handler.</summary>
    public static string LaneOf(string handler) => $"to:{handler}";

    /// <summary>The parameters of <see cref="Insert"/>.</summary>
    public static Parameter[] ValuesOf(JobRow row, int index) =>
    [
        new($"id{index}", row.Id), new($"to{index}", row.Destination), new($"headers{index}", row.Headers),
        new($"body{index}", row.Body), new($"action{index}", row.Action), new($"origin{index}", row.Origin),
        new($"target{index}", row.Target), new($"key{index}", row.Key), new($"hash{index}", row.KeyHash),
        new($"due{index}", row.DueMs), new($"inbox{index}", row.NeedsInbox),
    ];

    /// <summary>Returns the SQL that adds an unsettled row, and returns its number. Any session can run it.</summary>
    public string Insert(string database, int i, bool compensates) =>
        $"INSERT INTO {Statements.PrefixIn(database)}outbox_jobs {Inserted} VALUES ('{Application}', @id{i}, @to{i}, "
        + $"@headers{i}, @body{i}, @action{i}, @origin{i}, '{Unsettled}', @target{i}, {compensates}, @key{i}, "
        + $"@inbox{i}, @hash{i}, @due{i}, GREATEST({Statements.Now}, {Statements.TimeOf($"@due{i}")}), "
        + $"{In(ReservedMs)}){Statements.ReturningNumber}";

    /// <summary>
    /// Deletes a row in its handler's transaction, and so locks it against other replicas. Returns false if it is gone.
    /// </summary>
    public async Task<bool> TryTakeAsync(DbConnection connection, string database, JobRow row, CancellationToken cancel)
    {
        string text = $"DELETE FROM {Statements.PrefixIn(database)}outbox_jobs WHERE seq = @seq AND id = @id"
            + UnlessTakenBack(row) + Statements.ReturningOne;
        return await MessageSql.NumbersAsync(connection, text, [new("seq", row.Seq), new("id", row.Id)], cancel)
            .ConfigureAwait(false) is [1];
    }

    /// <summary>For each lane, the time until its first row is due. Null for an empty lane.</summary>
    public Task<List<long?>> SurveyAsync(
        DbConnection connection, IReadOnlyList<string> lanes, CancellationToken cancel) => Sql.RowsAsync(
        connection,
        string.Join("; ", lanes.Select((_, i) =>
            $"SELECT (SELECT {Statements.AgeMs("retry_at")} FROM {Name} WHERE {Own} AND lane = @lane{i} "
            + "AND retry_at IS NOT NULL ORDER BY retry_at LIMIT 1)")),
        static row => row.IsDBNull(0) ? (long?)null : -row.Number(0), cancel,
        [.. lanes.Select((lane, i) => new Parameter($"lane{i}", lane))]);

    /// <summary>
    /// Begins a transaction, and locks the first due rows of a lane that nobody else has locked.
    /// <see cref="CommitAsync"/> has to follow.
    /// </summary>
    public Task<List<JobRow>> LockDueAsync(DbConnection connection, string lane, int limit, CancellationToken cancel) =>
        Sql.RowsAsync(
            connection,
            $"{Statements.BeginSending}; SELECT {JobRow.Columns(Statements)} FROM {Name} WHERE {Own} AND lane = @lane "
            + $"AND retry_at <= {Now} ORDER BY retry_at LIMIT {limit} FOR UPDATE SKIP LOCKED",
            JobRow.Read, cancel, new Parameter("lane", lane));

    /// <summary>The numbers of the unsettled rows that are no longer reserved for their writers.</summary>
    public Task<List<long>> ListUnsettledAsync(DbConnection connection, CancellationToken cancel) =>
        MessageSql.NumbersAsync(
            connection,
            $"{Statements.BeginSending}; SELECT seq FROM {Name} WHERE {Own} AND lane = '{Unsettled}' "
            + $"AND retry_at <= {Now} ORDER BY retry_at; COMMIT", [], cancel);

    /// <summary>Reads those of these rows that are still unsettled, and that no handler has taken.</summary>
    public Task<List<JobRow>> ReadUnsettledAsync(DbConnection connection, long[] numbers, CancellationToken cancel) =>
        Sql.RowsAsync(
            connection,
            $"{Statements.BeginSending}; SELECT {JobRow.Columns(Statements)} FROM {ByNumber} WHERE {Numbered(numbers)} "
            + $"AND lane = '{Unsettled}' FOR UPDATE SKIP LOCKED; COMMIT", JobRow.Read, cancel);

    /// <summary>Executes the changes that are not null, and commits.</summary>
    public static Task CommitAsync(DbConnection connection, IEnumerable<string?> changes, CancellationToken cancel) =>
        Sql.ExecuteAsync(connection, string.Join("; ", changes.OfType<string>().Append("COMMIT")), cancel);

    /// <summary>
    /// Reserves rows for an attempt. From its first statement on, the attempt's lock does that. The time doubles with
    /// each crash, because a compensation that ends the process is never given up.
    /// </summary>
    public string? Claim(IEnumerable<JobRow> rows) => Update(
        rows.Select(row => row.Seq),
        $"retry_at = {Statements.InSeconds("(5 << LEAST(claims, 7))")}, claims = claims + 1, blocked = false");

    /// <summary>Looks at these blocked rows again after a time that grows with their age, up to a limit.</summary>
    public string? Postpone(IEnumerable<JobRow> rows, int secondsMax) => Update(
        rows.Select(row => row.Seq),
        "blocked = true, retry_at = "
        + Statements.InSeconds($"LEAST(1 + GREATEST({Statements.AgeMs("created_at")}, 0) / 4000.0, {secondsMax})"));

    /// <summary>Moves rows into their lanes. After a failover, a number alone may be that of another row.</summary>
    public string? Settle(IReadOnlyCollection<JobRow> rows) => Update(
        rows.Select(row => row.Seq), "lane = target, retry_at = created_at, action = '', error = NULL",
        $" AND lane = '{Unsettled}' AND action IN ('{string.Join("', '", rows.Select(ActionOf).Distinct())}')");

    /// <summary>Lets rows run that have waited for their keys.</summary>
    public string? Unblock(IEnumerable<long> numbers) =>
        Update(numbers, "blocked = false, retry_at = created_at", " AND blocked");

    /// <summary>The first row of each of these keys. It takes no lock.</summary>
    public async Task<List<(long Seq, bool IsBlocked, string Lane)>> HeadsAsync(
        DbConnection connection, IEnumerable<long> keys, CancellationToken cancel)
    {
        string text = string.Join(" UNION ALL ", keys.Distinct().Select(
            key => $"(SELECT seq, blocked, lane FROM {Name} WHERE key_hash = {key} ORDER BY due_ms, seq LIMIT 1)"));
        return text is "" ? [] : await Sql.RowsAsync(
            connection, text, static row => (row.Number(0), row.Number(1) != 0, MessageSql.TextOf(row, 2)!), cancel)
            .ConfigureAwait(false);
    }

    /// <summary>Stores failed attempts. It skips a row that another attempt has taken meanwhile.</summary>
    public async Task StoreAsync(DbConnection connection, List<JobFailure> failures, CancellationToken cancel)
    {
        List<long> locked = await MessageSql.NumbersAsync(
            connection,
            $"{Statements.BeginSending}; SELECT seq FROM {ByNumber} "
            + $"WHERE {Numbered(failures.Select(one => one.Row.Seq))} FOR UPDATE SKIP LOCKED", [], cancel)
            .ConfigureAwait(false);
        JobFailure[] stored = [.. failures.Where(one => locked.Contains(one.Row.Seq))];
        IEnumerable<string> changes = stored.Select((one, i) => Update(
            [one.Row.Seq],
            $"lane = target, action = '', claims = 0, blocked = false, attempts = {one.Attempts}, error = @why{i}, "
            + (one.PauseMs is { } pause ? $"retry_at = {In(pause)}" : "retry_at = NULL, dead = true"),
            $" AND id = @id{i}{UnlessTakenBack(one.Row)}")!);
        Parameter[] values = [.. stored.SelectMany(
            (one, i) => (Parameter[])[new($"why{i}", one.Error), new($"id{i}", one.Row.Id)])];
        await MessageSql.NumbersAsync(connection, string.Join("; ", changes.Append("COMMIT")), values, cancel)
            .ConfigureAwait(false);
    }

    /// <summary>With the application's name, old statistics would make PostgreSQL scan all of its rows.</summary>
    public override string Numbered(IEnumerable<long> numbers) => $"seq IN ({MessageSql.ListOf(numbers)})";

    public override async Task<OutboxCounts> CountAsync(
        DbConnection connection, List<OutboxGroup> groups, Func<string, bool> isHeld, CancellationToken cancel)
    {
        if (groups is [])
        {
            return OutboxCounts.None;
        }

        OutboxCounts counts = await base.CountAsync(connection, groups, isHeld, cancel).ConfigureAwait(false);
        return (await Sql.RowsAsync(
            connection, $"SELECT count(*), max(error) FROM {Name} WHERE {Pending} AND compensates AND {IsOld}",
            row => counts with { Overdue = row.Number(0), OverdueError = MessageSql.TextOf(row, 1) }, cancel)
            .ConfigureAwait(false))[0];
    }

    /// <summary>An action that was read from a row is no user's text, but it may have been edited.</summary>
    private static string ActionOf(JobRow row) => row.Action.AsSpan().ContainsAny('\'', '\\') ? "" : row.Action;

    /// <summary>A failover can undo a compensation's release. Only a new release deletes its proof.</summary>
    private static string UnlessTakenBack(JobRow row) => row.Compensates ? $" AND lane <> '{Unsettled}'" : "";

    private string In(int milliseconds) => Statements.InSeconds($"{milliseconds} / 1000.0");

    private string? Update(IEnumerable<long> numbers, string assignments, string condition = "") =>
        numbers.ToList() is [_, ..] all
            ? $"UPDATE {ByNumber} SET {assignments} WHERE {Numbered(all)}{condition}"
            : null;
}
