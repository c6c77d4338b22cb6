using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Messages;

/// <summary>
/// The functions of PostgreSQL by which a program in any language adds rows to the job queue (ADR 0050). A change of
/// one needs a new version of <see cref="Tables"/>.
/// </summary>
/// <remarks>
/// Everybody may execute them, so that they work after SET ROLE. They check the rights of the user who has logged in.
/// They have no backslash, whose meaning depends on the caller's session.
/// </remarks>
internal static class SendFunctions
{
    public const string Receivers = "outbox_receivers", ContentType = "content-type";

    /// <summary>The names of the functions that the sidecar looks for in a program's statements.</summary>
    public const string Send = "send", BeginCall = "begin_call";

    /// <summary>
    /// Matches a path that HTTP cannot carry, or that could leave its receiver's address. It means the same in .NET.
    /// </summary>
    public const string BadPath = "^$|[^A-Za-z0-9._~!$&'()*+,;=:@%/?-]"
        + "|^[^?]*(/|%2[fF]|%5[cC])([.]|%2[eE]){1,2}([/?;]|%2[fF]|%5[cC]|$)";

    public const string PathRule =
        "A destination has the form NAME/PATH. Its path must be percent-encoded, and have no segment of dots.";

    /// <summary>These are the limits of MessageLimits.</summary>
    public const int NameBytes = 200, BodyBytes = 1024 * 1024;

    private const string Trusted = "LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp";

    /// <summary>The count is the session's recent one, so it can only be too high.</summary>
    private const string Inserted = "pg_stat_get_xact_tuples_inserted('ccr.outbox_jobs'::regclass)";

    private const string RequireSender = """
        IF NOT has_table_privilege(session_user, 'ccr.outbox_jobs', 'INSERT') THEN
                RAISE insufficient_privilege USING MESSAGE = format('The user %I may not send messages. To allow it: '
                    'GRANT INSERT ON ccr.outbox_jobs TO %I', session_user, session_user);
            END IF;
        """;

    /// <summary><see cref="OutboxTable.HashOf"/>, which is FNV-1a, in two halves.</summary>
    private const string HashFunction = """
        CREATE OR REPLACE FUNCTION ccr.key_hash(bytes bytea) RETURNS bigint
        LANGUAGE plpgsql IMMUTABLE STRICT AS $ccr$
        DECLARE high bigint := 3421674724; low bigint := 2216829733;
        BEGIN
            FOR i IN 0 .. length(bytes) - 1 LOOP
                low := low # get_byte(bytes, i);
                high := (high * 435 + (low << 8) + ((low * 435) >> 32)) & 4294967295;
                low := (low * 435) & 4294967295;
            END LOOP;
            RETURN (high << 31) | (low >> 1);
        END $ccr$;
        """;

    /// <summary>
    /// The two rows of <see cref="CallProofs"/>. A key ends with its session's process ID. The second function refuses
    /// a call whose first row was rolled back, because its compensation may have been released.
    /// </summary>
    private static readonly string CallFunctions = $"""
        CREATE OR REPLACE FUNCTION ccr.{BeginCall}() RETURNS text
        {Trusted} AS $ccr$
        DECLARE key text := left(gen_random_uuid()::text, 28) || lpad(to_hex(pg_backend_pid()), 8, '0');
        BEGIN
            {RequireSender}
            INSERT INTO ccr.outbox_calls VALUES (key, {CallProofs.Begun});
            RETURN key;
        END $ccr$;
        CREATE OR REPLACE FUNCTION ccr.end_call(key text) RETURNS text
        {Trusted} AS $ccr$
        BEGIN
            {RequireSender}
            INSERT INTO ccr.outbox_calls VALUES (key, {CallProofs.Begun}) ON CONFLICT DO NOTHING;
            IF FOUND THEN
                RAISE invalid_transaction_state USING MESSAGE =
                    'The start of this compensated call was rolled back, so its message undoes it.';
            END IF;
            INSERT INTO ccr.outbox_calls VALUES (key, {CallProofs.Returned});
            RETURN key;
        END $ccr$;
        """;

    /// <summary>
    /// Names the distributed transaction in the rows that its branch has sent. Their retry time is the branch's start.
    /// A transaction that has sent nothing reads nothing, so a serializable one gets no new conflicts.
    /// </summary>
    private const string BindFunction = $"""
        CREATE OR REPLACE FUNCTION ccr.bind_sent(sender text, description text) RETURNS void
        {Trusted}
        SET enable_seqscan = off AS $ccr$
        BEGIN
            {RequireSender}
            IF pg_current_xact_id_if_assigned() IS NOT NULL
                AND ({Inserted} > 0
                    OR NOT current_setting('track_counts')::boolean)
            THEN
                UPDATE ccr.outbox_jobs SET action = description
                WHERE application = sender AND lane = '{JobTable.Unsettled}' AND retry_at = now() AND action = '';
            END IF;
        END $ccr$;
        """;

    private static readonly MessageSql Statements = new DatabaseKinds().Find("postgresql")!.Messages!;

    public static MessageTables Tables { get; } = new(
        Statements, "function ccr.send",
        $"""
        CREATE TABLE IF NOT EXISTS ccr.{Receivers} (name text PRIMARY KEY, application text NOT NULL);
        {HashFunction}
        {SendFunction}
        {CallFunctions}
        {BindFunction}
        GRANT USAGE ON SCHEMA ccr TO PUBLIC;
        GRANT EXECUTE ON FUNCTION ccr.{Send}, ccr.{BeginCall}, ccr.end_call, ccr.bind_sent TO PUBLIC
        """,
        (Receivers, "name"));

    /// <summary>The outbox's own statement, with the function's variables.</summary>
    private static string LockKey => Statements.LockKey("", keys: int.MaxValue)
        .Replace("SELECT", "PERFORM", StringComparison.Ordinal).Replace("@", "v_", StringComparison.Ordinal).TrimEnd();

    /// <summary>
    /// Adds the row that JobQueue.RowOf describes. Its origin is the last one with a heartbeat, so a copy of the
    /// database holds it. Without an action it needs no proof, which is right for a transaction in one database.
    /// </summary>
    private static string SendFunction => $$"""
        CREATE OR REPLACE FUNCTION ccr.{{Send}}(
            destination text, body text, key text DEFAULT NULL, not_before timestamptz DEFAULT NULL,
            content_type text DEFAULT NULL) RETURNS text
        {{Trusted}} AS $ccr$
        DECLARE
            v_id text := gen_random_uuid(); v_name text := split_part(destination, '/', 1); v_application text;
            v_body bytea := convert_to(body, 'UTF8'); v_key bytea := convert_to(key, 'UTF8'); v_prefix bytea;
            v_due bigint := 0; v_hash bigint; v_keys bigint; v_lock int; v_all int; v_why text;
        BEGIN
            {{RequireSender}}
            SELECT r.application INTO v_application FROM ccr.{{Receivers}} r WHERE r.name = v_name;
            v_why := CASE
                WHEN destination IS NULL OR body IS NULL THEN 'A message needs a destination and a body.'
                WHEN length(convert_to(destination, 'UTF8')) > {{NameBytes}}
                    THEN 'A destination may have {{NameBytes}} bytes.'
                WHEN length(v_key) NOT BETWEEN 1 AND {{NameBytes}} THEN 'A key must have 1 to {{NameBytes}} bytes.'
                WHEN length(v_body) > {{BodyBytes}}
                    THEN format('The body has %s bytes, and the limit is {{BodyBytes}}.', length(v_body))
                WHEN NOT isfinite(not_before) THEN 'not_before must be a finite time.'
                WHEN content_type !~ '^[ -~]{1,{{NameBytes}}}$'
                    THEN 'A content type must have 1 to {{NameBytes}} characters of ASCII.'
                WHEN v_application IS NULL THEN format(
                    'The receiver %L is not known. The receivers are: %s. Add it to Ccr:Services.', v_name,
                    (SELECT string_agg(r.name, ', ' ORDER BY r.name) FROM ccr.{{Receivers}} r))
                WHEN substr(destination, length(v_name) + 1)
                    ~ $path${{BadPath}}$path$
                    THEN '{{PathRule}}'
            END;
            IF v_why IS NOT NULL THEN
                RAISE invalid_parameter_value USING MESSAGE = v_why;
            END IF;

            v_prefix := convert_to(v_application || '/', 'UTF8');
            IF not_before IS NOT NULL THEN
                v_due := greatest(floor(extract(epoch FROM not_before) * 1000) + 1, 1);
                v_hash := ccr.key_hash(v_prefix || decode('00', 'hex') || v_key);
            ELSIF key IS NOT NULL THEN
                v_hash := ccr.key_hash(v_prefix || v_key);
                v_lock := v_hash & 2147483647;
                v_all := ccr.key_hash(v_prefix) & 2147483647;
                v_keys := {{Inserted}};
                {{LockKey}}
            END IF;

            INSERT INTO ccr.outbox_jobs (
                application, id, destination, headers, body, action, origin, lane, target, compensates, message_key,
                key_hash, due_ms, needs_inbox, created_at, retry_at)
            VALUES (
                v_application, v_id, destination,
                json_strip_nulls(json_build_object('{{ContentType}}', content_type))::text, v_body, '',
                (SELECT s.origin FROM ccr.outbox_servers s WHERE s.application = v_application AND s.origin <> ''
                    ORDER BY s.beat DESC LIMIT 1),
                '{{JobTable.Unsettled}}',
                CASE WHEN key IS NULL OR not_before IS NULL THEN '{{JobTable.LaneOf("")}}' || v_name
                    ELSE '{{JobTable.DueLocally}}' END,
                false, key, v_hash, v_due, false, greatest(clock_timestamp(), not_before), now());
            RETURN v_id;
        END $ccr$;
        """;

    /// <summary>
    /// The last statements of a branch whose transaction has other branches. Deferred triggers may still send.
    /// </summary>
    public static string Bind(JobTable jobs, string action) =>
        $"SET CONSTRAINTS ALL IMMEDIATE; SELECT ccr.bind_sent('{jobs.Application}', '{action}')";

    /// <summary>The new rows of these transactions, and of those without an action.</summary>
    public static Task<List<JobRow>> ListSentAsync(
        DbConnection connection, JobTable jobs, IEnumerable<string> actions, CancellationToken cancel) => Sql.RowsAsync(
        connection,
        $"SELECT seq, action, target, due_ms FROM {jobs.Name} WHERE {jobs.Own} AND lane = '{JobTable.Unsettled}' "
        + $"AND NOT compensates AND action IN ('{string.Join("', '", actions.Append(""))}') "
        + $"ORDER BY retry_at LIMIT {OutboxTable.PageRows}",
        static row => new JobRow
        {
            Seq = row.Number(0),
            Action = row.Text(1),
            Target = row.Text(2),
            DueMs = row.Number(3),
        },
        cancel);

    /// <summary>
    /// Lets ccr.send accept these names. Older ones stay, because other replicas may have them. The function cannot
    /// tell which application calls it, so a database serves only one.
    /// </summary>
    /// <returns>False if the database belongs to another application.</returns>
    public static async Task<bool> TryRegisterAsync(
        DbConnection connection, JobTable jobs, IEnumerable<string> names, CancellationToken cancel)
    {
        const string Table = $"ccr.{Receivers}";
        string others = $"SELECT 1 FROM {Table} WHERE NOT ({jobs.Own})";
        return await MessageSql.NumbersAsync(
            connection,
            $"{Statements.Begin}; LOCK {Table} IN SHARE ROW EXCLUSIVE MODE; INSERT INTO {Table} "
            + $"SELECT unnest(@names), '{jobs.Application}' WHERE NOT EXISTS ({others}) ON CONFLICT DO NOTHING; "
            + $"{others}; COMMIT",
            [new("names", names.ToArray())], cancel).ConfigureAwait(false) is [];
    }
}
