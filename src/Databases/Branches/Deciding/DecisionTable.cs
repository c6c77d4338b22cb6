using System.Data;
using System.Data.Common;
using System.Text;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// The table in which a deciding database keeps its decisions (ADR 0012), in PostgreSQL's words. A row "committed"
/// comes with the transaction that decides, or not at all; a row "rolled back" is a fence, which keeps that one from
/// coming. Methods throw what the driver throws.
/// </summary>
internal static class DecisionTable
{
    /// <summary>What a role of an application needs, where it is not the one that made the table.</summary>
    public const string Grants = "GRANT USAGE ON SCHEMA ccr TO ROLE; GRANT SELECT, INSERT ON ccr.decisions TO ROLE;";

    /// <summary>So long a decision is there at least, by the database's clock.</summary>
    public static readonly TimeSpan Kept = TimeSpan.FromMinutes(2);

    private const string IsThere = "SELECT to_regclass('ccr.decisions') IS NOT NULL";

    private const string Forced = PostgreSqlStandbys.Forced;

    // The text reads back as the same instant with every DateStyle and time zone.
    private const string Clock =
        "SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US') || '+00'";

    /// <summary>Stands before the row, so that a transaction which may not write it can still be prepared.</summary>
    internal const string Savepoint = "decided_by_ccr";

    /// <summary>
    /// Begins each of Ccr's own writes. The server ends the session of a process that stops in one, so that no decision
    /// stays locked.
    /// </summary>
    internal const string BeginOwn = "SET TRANSACTION READ WRITE; SET LOCAL idle_in_transaction_session_timeout = '5s'";

    internal static Refusal Fenced => new(RefusalCode.Timeout,
        "Recovery rolled the transaction back before it could commit, for example while this program was paused or cut "
        + "off from its manager: try again.");

    /// <summary>An action as the table names it: the same 16 octets as in assisted mode.</summary>
    public static Guid KeyOf(XaName name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return AssistedName.For(name.Manager, name.Action);
    }

    /// <summary>
    /// What the names of branches call a deciding database: 64 bits of a hash of its name at the node and of what tells
    /// it from every other one. Makes the table where it is not there.
    /// </summary>
    /// <exception cref="InvalidOperationException">The new table would hide one of the application.</exception>
    public static async Task<ulong> OpenAsync(
        DbConnection connection, string database, CancellationToken cancel = default)
    {
        if (await Sql.ScalarAsync(connection, IsThere, cancel).ConfigureAwait(false) is not true)
        {
            if (await DecisionTableSetup.WhyHidingAsync(connection, cancel).ConfigureAwait(false) is { } why)
            {
                throw new InvalidOperationException(why);
            }

            await Sql.CommitAsync(connection, DecisionTableSetup.Create(withSchema: true), cancel)
                .ConfigureAwait(false);
        }

        return await IdentityAsync(connection, database, cancel).ConfigureAwait(false);
    }

    /// <summary>The same for a database that is there already, and changes nothing.</summary>
    public static async Task<ulong> IdentityAsync(
        DbConnection connection, string database, CancellationToken cancel = default)
    {
        ServerFacts facts = await PostgreSqlFacts.Query.ReadAsync(connection, cancel).ConfigureAwait(false);
        return ServerFacts.DeciderNumber(database, ServerFacts.WithoutPort(facts.Identity)!);
    }

    /// <summary>
    /// For many actions at a time, a row each from "one": the beginning of a statement, whose end leaves out those
    /// about which somebody has decided, and returns the others.
    /// </summary>
    internal const string DecideMany =
        $"INSERT INTO ccr.decisions (action, committed, forced) SELECT one.action, true, {Forced}";

    /// <summary>
    /// What was decided; where nothing was, it is now. Waits for a transaction that has a row of its own and is not
    /// over, and until the synchronous standbys have the row.
    /// </summary>
    /// <param name="connection">Has no transaction.</param>
    /// <param name="action">See <see cref="KeyOf"/>.</param>
    /// <param name="commits">The decision, where there is none.</param>
    /// <param name="cancel">Ends the wait for an answer.</param>
    /// <returns>True: committed.</returns>
    public static async Task<bool> SettleAsync(
        DbConnection connection, Guid action, bool commits = false, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        (bool isFound, bool isCommitted) = await InTransactionAsync(connection, async () =>
        {
            await Sql.ExecuteAsync(connection, "SET LOCAL lock_timeout = '2s'", cancel).ConfigureAwait(false);
            int written = await Sql.ExecuteAsync(
                connection,
                $"INSERT INTO ccr.decisions (action, committed, forced) VALUES ('{action}', {commits}, {Forced}) "
                + "ON CONFLICT (action) DO NOTHING", cancel).ConfigureAwait(false);
            object? committed = await Sql.ScalarAsync(
                connection, $"SELECT committed FROM ccr.decisions WHERE action = '{action}'", cancel)
                .ConfigureAwait(false);
            return (written != 1, committed as bool?
                ?? throw new InvalidOperationException("ccr.decisions shows neither a decision nor an abort marker."));
        }, cancel).ConfigureAwait(false);
        if (isFound)
        {
            await PostgreSqlStandbys.AwaitIfAnyAsync(connection, cancel).ConfigureAwait(false);
        }

        return isCommitted;
    }

    /// <summary>The database's clock; null where it keeps no decisions.</summary>
    public static async Task<string?> ClockAsync(DbConnection connection, CancellationToken cancel = default) =>
        await Sql.ScalarAsync(connection, IsThere, cancel).ConfigureAwait(false) is true
            ? (string?)await Sql.ScalarAsync(connection, Clock, cancel).ConfigureAwait(false)
            : null;

    /// <summary>Forgets what one log's actions need no more.</summary>
    /// <param name="connection">Has no transaction.</param>
    /// <param name="log">The log.</param>
    /// <param name="before">
    /// By <see cref="ClockAsync"/>, before all databases of the node were scanned: whoever is prepared for a decision
    /// was so before its row was written. Rows are kept for <see cref="Kept"/> more, for a clock may be set back.
    /// </param>
    /// <param name="prepared">The actions that those scans showed.</param>
    /// <param name="own">The application name of the manager's connections: they are older than any fence.</param>
    /// <param name="cancel">Ends the wait for an answer.</param>
    /// <returns>How many rows there were.</returns>
    public static Task<int> SweepAsync(
        DbConnection connection, LogIdentity log, string before, IEnumerable<Guid> prepared, string own,
        CancellationToken cancel = default) =>
        SweepRangeAsync(connection, AssistedName.HashOf(log), before, prepared, own, cancel);

    internal static async Task<int> SweepRangeAsync(
        DbConnection connection, ulong logHash, string before, IEnumerable<Guid> prepared, string own,
        CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(connection);
        (Guid first, Guid last) = AssistedName.RangeOf(logHash);
        string seen = string.Join(',', prepared);
        string delete = $$"""
            DELETE FROM ccr.decisions d WHERE action BETWEEN '{{first}}' AND '{{last}}'
            AND at < '{{before}}'::timestamptz - interval '{{(int)Kept.TotalSeconds}} s'
            AND action <> ALL ('{{{seen}}}'::uuid[])
            AND (committed OR NOT EXISTS (
                SELECT FROM pg_stat_activity a JOIN pg_database b ON b.oid = a.datid
                WHERE b.datname = current_database() AND (a.backend_start IS NULL OR a.backend_start <= d.at)
                AND {{PostgreSqlDialect.SessionName}} IS DISTINCT FROM '{{own}}'))
            """;
        return await InTransactionAsync(connection, () => Sql.ExecuteAsync(connection, delete, cancel), cancel)
            .ConfigureAwait(false);
    }

    /// <summary>Independent of the session's default isolation level and read-only mode.</summary>
    internal static async Task<T> InTransactionAsync<T>(
        DbConnection connection, Func<Task<T>> work, CancellationToken cancel)
    {
        DbTransaction transaction =
            await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, cancel).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            await Sql.ExecuteAsync(connection, BeginOwn, cancel).ConfigureAwait(false);
            T result = await work().ConfigureAwait(false);
            await Sql.CommitAsync(connection, "COMMIT", cancel).ConfigureAwait(false);
            return result;
        }
    }
}
