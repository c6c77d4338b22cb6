using System.Data.Common;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The messages of one application. Methods throw what the driver throws.</summary>
/// <param name="sql">The database's statements.</param>
/// <param name="application">A name that needs no escaping (<see cref="IsPlain"/>).</param>
internal class OutboxTable(MessageSql sql, string application)
{
    public const int PageRows = 500;

    /// <summary>The pause after a rejection doubles from one second, so the last attempt is after a minute.</summary>
    public const int AttemptsMax = 7;

    /// <summary>The prefix of the stored reason for a message that the sender wants to retry later.</summary>
    public const string TryLater = "Try later: ";

    private const int ErrorCharsMax = 500;

    public MessageSql Statements => sql;

    public string Application { get; } =
        IsPlain(application) ? application : throw new ArgumentException("It needs escaping.", nameof(application));

    /// <summary>False if the database's encoding may lack a character of a reason.</summary>
    public bool StoresUnicode { get; set; }

    public string Own => $"application = '{Application}'";

    public virtual string Name => sql.Outbox;

    public string ByNumber => sql.ByNumber(Name);

    /// <summary>The condition for the messages that an operator sees.</summary>
    public virtual string Pending => Own;

    /// <summary>The assignments that let a dead letter be tried again.</summary>
    public virtual string Revival => "dead = false, attempts = 0, error = NULL, retry_at = NULL";

    /// <summary>Locks the row of <see cref="MessageSql.Servers"/> that lets one process send at a time.</summary>
    public string Lock => $"SELECT 1 FROM {sql.Servers} WHERE {Own} AND origin = '' FOR UPDATE";

    /// <summary>True for the names of applications, and for origins.</summary>
    public static bool IsPlain(string text) => text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');

    /// <summary>
    /// Hashes a key. The hash is never negative, so that no culture's minus sign gets into a statement.
    /// </summary>
    public long HashOf(string key) => (long)(StableHash.Of64(Encoding.UTF8.GetBytes($"{Application}/{key}")) >> 1);

    /// <summary>The highest number of a message, or 0; and the server's time.</summary>
    public async Task<(long Last, long NowMs)> PollAsync(DbConnection connection, CancellationToken cancel) =>
        (await Sql.RowsAsync(
            connection, $"SELECT max(seq), {sql.NowMs} FROM {sql.Outbox} WHERE {Own}",
            row => (row.Number(0), row.Number(1)), cancel).ConfigureAwait(false))[0];

    /// <summary>
    /// Begins a transaction, takes the sender's lock, and reads the first rows of a range. Returns null, without a
    /// transaction, if another process keeps the lock. <see cref="EndPageAsync"/> has to follow any other result.
    /// </summary>
    /// <exception cref="InvalidDataException">The lock's row was deleted.</exception>
    public async Task<List<OutboxRow>?> BeginPageAsync(
        DbConnection connection, long after, long last, int limit, CancellationToken cancel)
    {
        try
        {
            List<OutboxRow?> rows = await Sql.RowsAsync(
                connection,
                $"{sql.BeginSending}; {Lock}; SELECT {OutboxRow.Columns(sql)} FROM {sql.Outbox} "
                + $"WHERE {Own} AND seq > {after} AND seq <= {last} ORDER BY seq LIMIT {limit}",
                row => row.FieldCount == 1 ? null : OutboxRow.Read(row), cancel).ConfigureAwait(false);
            await (rows.Count > 1 ? sql.AwaitWritersAsync(connection, cancel) : Task.CompletedTask)
                .ConfigureAwait(false);
            return rows is [null, ..] ? [.. rows.OfType<OutboxRow>()]
                : throw new InvalidDataException($"A row of {sql.Servers} was deleted.");
        }
        catch (DbException e) when (sql.IsLockTimeout(e))
        {
            await Sql.ExecuteAsync(connection, "ROLLBACK", cancel).ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>Returns the keys among <paramref name="keys"/> that have a message in this range of numbers.</summary>
    public async Task<HashSet<long>> KeysBetweenAsync(
        DbConnection connection, HashSet<long> keys, long first, long last, CancellationToken cancel) =>
        keys.Count == 0 || first > last ? []
            : [.. await MessageSql.NumbersAsync(connection, sql.KeysBetween(keys, first, last), [], cancel)
                .ConfigureAwait(false)];

    /// <summary>Reads the bodies that were too large for the page.</summary>
    public async Task ReadBodiesAsync(DbConnection connection, IEnumerable<OutboxRow> rows, CancellationToken cancel)
    {
        Dictionary<long, OutboxRow> large = rows.Where(one => one.Body is null).ToDictionary(one => one.Seq);
        if (large.Count > 0)
        {
            await Sql.RowsAsync(
                connection, $"SELECT seq, body FROM {Name} WHERE {Numbered(large.Keys)}",
                row => large[row.Number(0)].Body = (byte[])row.GetValue(1), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Records that the transactions of these rows have committed everywhere.</summary>
    public Task MarkFinishedAsync(DbConnection connection, List<OutboxRow> rows, CancellationToken cancel) =>
        rows.Count == 0 ? Task.CompletedTask : Sql.ExecuteAsync(
            connection, $"UPDATE {ByNumber} SET action = '' WHERE {Numbered(rows.Select(row => row.Seq))}",
            cancel);

    /// <summary>No sweep sends these rows before so many seconds have passed.</summary>
    public async Task PostponeAsync(
        DbConnection connection, IEnumerable<OutboxRow> rows, int seconds, CancellationToken cancel)
    {
        foreach (IGrouping<bool, long> alike in rows.GroupBy(row => row.HasOptions, row => row.Seq))
        {
            await Sql.ExecuteAsync(
                connection,
                $"UPDATE {ByNumber} SET retry_at = {sql.DueIn(seconds, alike.Key)} WHERE {Numbered(alike)}",
                cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the confirmed messages, counts an attempt for the rejected ones, and commits.</summary>
    /// <remarks>For rows that were not read, it also begins the transaction.</remarks>
    public Task EndPageAsync(
        DbConnection connection, IReadOnlyCollection<long> confirmed, IEnumerable<Rejection> rejected, bool wasRead,
        CancellationToken cancel)
    {
        List<string> statements = wasRead ? [] : [sql.BeginSending];
        statements.AddRange(confirmed.Count == 0 ? [] : [sql.Delete(Name, Numbered(confirmed))]);
        List<Parameter> reasons = [];
        foreach (IGrouping<(int, string, bool, bool), long> alike in rejected.GroupBy(
            one => (one.Attempts, Storable(one.Why, one.IsTemporary), one.Thrown is null, one.Row.HasOptions),
            one => one.Row.Seq))
        {
            (int attempts, string why, bool isByBroker, bool hasOptions) = alike.Key;
            string retry = attempts >= AttemptsMax && isByBroker ? "NULL"
                : sql.DueIn(1 << Math.Clamp(attempts - 1, 0, AttemptsMax - 1), hasOptions);
            statements.Add(
                $"UPDATE {ByNumber} SET attempts = {attempts}, dead = {attempts >= AttemptsMax}, "
                + $"retry_at = {retry}, error = @why{reasons.Count} WHERE {Numbered(alike)}");
            reasons.Add(new Parameter($"why{reasons.Count}", why));
        }

        return MessageSql.NumbersAsync(connection, string.Join("; ", [.. statements, "COMMIT"]), [.. reasons], cancel);
    }

    public Task<List<OutboxGroup>> GroupsAsync(DbConnection connection, CancellationToken cancel) => Sql.RowsAsync(
        connection,
        $"SELECT origin, dead, count(*), {sql.AgeMs("min(created_at)")} FROM {Name} WHERE {Pending} "
        + "GROUP BY origin, dead",
        row => new OutboxGroup(row.Text(0), row.Number(1) != 0, row.Number(2), row.Number(3)), cancel);

    /// <summary>Sorts the messages of these groups by what they wait for.</summary>
    public virtual async Task<OutboxCounts> CountAsync(
        DbConnection connection, List<OutboxGroup> groups, Func<string, bool> isHeld, CancellationToken cancel)
    {
        long held = groups.Where(one => isHeld(one.Origin)).Sum(one => one.Count);
        long dead = groups.Where(one => one.IsDead && !isHeld(one.Origin)).Sum(one => one.Count);
        OutboxGroup[] others = [.. groups.Where(one => !one.IsDead && !isHeld(one.Origin))];
        long count = others.Sum(one => one.Count);
        if (count == 0 || held + dead == 0)
        {
            return new OutboxCounts(count, others.Select(one => one.OldestAgeMs).Append(0).Max(), dead, held, 0);
        }

        string stuck = $"(dead OR NOT {HasOrigin(others.Select(one => one.Origin))})";
        (long waiting, long ageMs) = (await Sql.RowsAsync(
            connection,
            $"SELECT count(*), {sql.AgeMs("min(created_at)")} FROM {Name} m LEFT JOIN (SELECT DISTINCT key_hash "
            + $"FROM {Name} WHERE {Pending} AND {stuck}) s ON s.key_hash = m.key_hash "
            + $"WHERE {Pending} AND NOT {stuck} AND s.key_hash IS NULL",
            row => (row.Number(0), row.Number(1)), cancel).ConfigureAwait(false))[0];
        return new OutboxCounts(waiting, Math.Max(0, ageMs), dead, held, Math.Max(0, count - waiting));
    }

    /// <summary>Returns the SQL condition that a row has one of these origins. It is false for an empty list.</summary>
    public static string HasOrigin(IEnumerable<string> origins) =>
        $"(origin IN ('{string.Join("', '", origins.Where(IsPlain).Append("none"))}'))";

    public virtual string Numbered(IEnumerable<long> numbers) => $"{Own} AND seq IN ({MessageSql.ListOf(numbers)})";

    /// <summary>The reason as this database can store it.</summary>
    public string Storable(string why, bool isTemporary) => (isTemporary ? TryLater : "") + string.Concat(
        why.EnumerateRunes().Take(ErrorCharsMax)
            .Select(c => Rune.IsControl(c) ? " " : c.IsAscii || StoresUnicode ? $"{c}" : "?"));
}
