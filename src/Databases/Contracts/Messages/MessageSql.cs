using System.Data.Common;
using System.Globalization;
using System.Text;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The statements of the inbox and the outbox that differ between kinds of databases (ADR 0034). Users' text is always
/// a parameter. Methods throw what the driver throws.
/// </summary>
internal abstract class MessageSql
{
    /// <summary>How long a sweep skips a new message that its writer may send from memory.</summary>
    public const int ReservedSeconds = 1;

    /// <summary>The prefix of the ID that an operator has declared for the server's volume.</summary>
    public const string Volume = "ccr-volume:";

    /// <summary>How long a replica waits for the lock of the replica that is sending.</summary>
    protected const int LockTimeoutSeconds = 2;

    /// <summary>After this idle time, the server ends the session of a sender that is paused or cut off.</summary>
    protected const int IdleTimeoutSeconds = 60;

    /// <summary>
    /// The offset that is added to the retry time of a row with options. Version 0.3.0 knows no options. Because of the
    /// offset, its relay neither sends the row nor makes it a dead letter.
    /// </summary>
    private const int OptionsOffsetSeconds = 2_000_000_000;

    /// <summary>The prefix of table names.</summary>
    public abstract string Prefix { get; }

    public string Outbox => $"{Prefix}outbox";

    public string Servers => $"{Prefix}outbox_servers";

    /// <summary>The table of local, delayed and compensating messages (ADR 0050).</summary>
    public string Jobs => $"{Prefix}outbox_jobs";

    /// <summary>The table whose rows prove the outcome of a compensated call.</summary>
    public string Calls => $"{Prefix}outbox_calls";

    public abstract MessageTables OutboxTables { get; }

    public abstract MessageTables JobTables { get; }

    public abstract MessageTables InboxTables { get; }

    /// <summary>An expression for the server's time.</summary>
    public abstract string Now { get; }

    /// <summary>An expression for the server's time, in milliseconds since 1970.</summary>
    public abstract string NowMs { get; }

    /// <summary>
    /// An expression that is true if a row's retry time has come, and null if the row has no retry time.
    /// </summary>
    public string IsDue => $"retry_at <= {Now} OR (retry_at > {InSeconds($"{OptionsOffsetSeconds / 2}")} "
        + $"AND retry_at <= {DueIn(0, hasOptions: true)})";

    /// <summary>
    /// Returns what identifies the server's start, its data directory if that is visible, the declared
    /// <see cref="Volume"/>, and whether the database can store all of Unicode.
    /// </summary>
    public abstract string ServerStart { get; }

    /// <summary>Begins a read-committed transaction that may write.</summary>
    public abstract string Begin { get; }

    /// <summary>Like <see cref="Begin"/>, but with the timeouts and settings of a sender.</summary>
    public virtual string BeginSending => Begin;

    /// <summary>Deletes up to @limit expired rows of the inbox, and returns their number.</summary>
    public abstract string DeleteExpired { get; }

    /// <summary>
    /// Precedes the INSERT of the marker of the call @id. The statement then fails with a lock timeout instead of
    /// waiting for an open transaction.
    /// </summary>
    public abstract string BeforeMarker { get; }

    /// <summary>Follows an INSERT, and returns the number of its row.</summary>
    public abstract string ReturningNumber { get; }

    /// <summary>Follows the DELETE of one row, and returns 1 only if that row has existed.</summary>
    public abstract string ReturningOne { get; }

    /// <summary>An expression for the server's time that can be the bound of an index scan.</summary>
    public virtual string StatementTime => Now;

    public abstract string InSeconds(string seconds);

    /// <summary>An expression for the time that is so many milliseconds after the start of 1970.</summary>
    public abstract string TimeOf(string milliseconds);

    /// <summary>The prefix of table names for a session of the program, which may have run USE.</summary>
    public virtual string PrefixIn(string database) => Prefix;

    /// <summary>A table in a statement that names rows by their numbers, and must lock no others.</summary>
    public virtual string ByNumber(string table) => table;

    /// <summary>Returns the SQL that locks a key until the commit, with a semicolon.</summary>
    /// <param name="database">The database of the connection string.</param>
    /// <param name="keys">The number of different keys in the transaction so far.</param>
    public abstract string LockKey(string database, int keys);

    /// <summary>The value of retry_at for a row that is due in so many seconds.</summary>
    public string DueIn(int seconds, bool hasOptions) =>
        InSeconds($"{seconds + (hasOptions ? OptionsOffsetSeconds : 0)}");

    public abstract string AgeMs(string time);

    /// <summary>Follows an INSERT, so that an existing row is no error.</summary>
    public abstract string UnlessPresent(string column);

    /// <summary>
    /// Returns how many of the tables exist, and whether the database is empty, publishes new tables, and has Ccr's
    /// schema.
    /// </summary>
    public abstract string Catalog(IEnumerable<string> tables);

    public abstract string Create(string definitions, bool hasSchema);

    /// <summary>Returns why the creation of these tables would hide the application's, or null.</summary>
    public virtual Task<string?> WhyHidingAsync(DbConnection connection, string[] tables, CancellationToken cancel) =>
        Task.FromResult<string?>(null);

    /// <summary>
    /// Returns the SQL that adds a message. If the message has a key, the SQL first locks @lock. The last result row
    /// has the message's number. Its optional second column is 0 if no rollback to a savepoint can undo the message,
    /// and no earlier message of its key is unsent.
    /// </summary>
    /// <param name="database">
    /// The database of the connection string. The program may have run USE since it connected.
    /// </param>
    /// <param name="message">
    /// The message's shape. A key's lock lasts until the commit, so a key's messages are numbered in commit order.
    /// </param>
    public abstract string AddMessage(string database, MessageShape message);

    /// <summary>Returns the SQL that selects the key hashes that have a row in this range of numbers.</summary>
    public abstract string KeysBetween(IEnumerable<long> hashes, long first, long last);

    /// <summary>Returns the SQL that deletes rows by their numbers.</summary>
    public virtual string Delete(string table, string where) => $"DELETE FROM {table} WHERE {where}";

    /// <summary>Adds a row to the inbox, or returns false. It waits for a concurrent duplicate.</summary>
    public abstract Task<bool> TryAddToInboxAsync(
        DbConnection connection, string database, Parameter[] parameters, CancellationToken cancel);

    /// <summary>Call it before acting on rows that were read. Throws while a replica may still lack them.</summary>
    public virtual Task AwaitWritersAsync(DbConnection connection, CancellationToken cancel) => Task.CompletedTask;

    public abstract bool IsLockTimeout(DbException error);

    /// <summary>True also if the driver's or the server's limit for a whole statement has passed.</summary>
    public abstract bool IsTimeout(DbException error);

    public virtual Task SetUpSessionAsync(DbConnection connection, string? tag, CancellationToken cancel) =>
        Task.CompletedTask;

    /// <summary>
    /// The columns and values of a new message. No sweep sends a message with a key before
    /// <paramref name="reservedUntil"/>.
    /// </summary>
    protected string NewMessage(MessageShape message, string reservedUntil = "NULL") =>
        "(application, id, destination, headers, body, action, origin, created_at, retry_at"
        + (message.HasKey ? ", first_seq, message_key, key_hash" : "")
        + $") VALUES (@application, @id, @destination, @headers, @body, @action, @origin, {Now}, "
        + (message.HasOptions ? DueIn(0, hasOptions: true) : reservedUntil)
        + (message.HasKey ? ", @first, @key, @hash)" : ")");

    public static string ListOf(IEnumerable<long> numbers) =>
        string.Join(',', numbers.Select(one => one.ToString(CultureInfo.InvariantCulture)));

    public static bool IsMissingTable(Exception error) =>
        error is DbException { SqlState: "42P01" or "3F000" or "42S02" };

    /// <summary>Returns the first column of the rows of all statements.</summary>
    public static Task<List<long>> NumbersAsync(
        DbConnection connection, string text, Parameter[] parameters, CancellationToken cancel) =>
        Sql.RowsAsync(connection, text, static row => row.Number(0), cancel, parameters);

    /// <summary>MySQL stores users' text as bytes, so that no collation changes or confuses it.</summary>
    public static string? TextOf(DbDataReader row, int column) => row.GetValue(column) switch
    {
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        var value => value as string,
    };
}

/// <summary>What the statement that adds a message depends on.</summary>
/// <param name="Keys">
/// 0 if the message has no key. Otherwise the number of different keys in its transaction so far.
/// </param>
/// <param name="HasOptions">See <see cref="OutboxRow.HasOptions"/>.</param>
internal readonly record struct MessageShape(int Keys, bool HasOptions)
{
    public bool HasKey => Keys > 0;
}
