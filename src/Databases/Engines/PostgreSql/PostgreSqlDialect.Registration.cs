using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    private const int VersionMin = 130000;

    private const string SettingsQuery = """
        SELECT current_setting('server_version_num')::int, current_setting('max_prepared_transactions')::int,
               current_setting('synchronous_commit'), current_setting('fsync'), pg_is_in_recovery(),
               current_setting('is_superuser') = 'on' OR pg_has_role(current_user, 'pg_read_all_stats', 'USAGE'),
               current_setting('track_activities'), current_setting('full_page_writes'),
               current_user::text, current_database()::text
        """;

    // Where this database decides for others, the manager asks its table before it rolls one of these back, and clears
    // it. Without the right to look into the schema nothing else can be asked by name. A table that some program made
    // by default shuts no other role out: a role that may not use it decides nothing there.
    private const string DecisionsQuery = $"""
        SELECT has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')
               AND has_table_privilege(c.oid, 'INSERT') AND has_table_privilege(c.oid, 'DELETE')
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE n.nspname = 'ccr' AND c.relname = 'decisions'
            AND obj_description(c.oid, 'pg_class') IS DISTINCT FROM '{DecisionTableSetup.Unasked}'
        """;

    private sealed record Settings(
        int Version, int Prepared, string SynchronousCommit, string Fsync, bool IsStandby, bool SeesBackends,
        string TrackActivities, string FullPageWrites, string Role, string Database);

    /// <inheritdoc/>
    public override async Task<IReadOnlyList<RegistrationFinding>> CheckAtRegistrationAsync(
        DbConnection connection, int branches, CancellationToken cancel = default)
    {
        int version = await VersionOfAsync(connection, cancel).ConfigureAwait(false);
        if (version < VersionMin)
        {
            return
            [
                new(true, $"PostgreSQL {version / 10000} cannot report the status of a transaction as Ccr needs it. "
                    + "Use version 13 or later."),
            ];
        }

        List<Settings> rows = await Sql.RowsAsync(connection, SettingsQuery, ReadSettings, cancel)
            .ConfigureAwait(false);
        List<RegistrationFinding> findings = Findings(rows[0], branches).ToList();
        if (await Sql.ScalarAsync(connection, DecisionsQuery, cancel).ConfigureAwait(false) is false)
        {
            string role = SqlText.Name(rows[0].Role);
            findings.Add(new(true, "This database decides for others, and the role that it is registered with may not "
                + "read and delete its decisions, so their branches would stay prepared. Run as its owner: GRANT USAGE "
                + $"ON SCHEMA ccr TO {role}; GRANT SELECT, INSERT, DELETE ON ccr.decisions TO {role};"));
        }

        return findings;
    }

    private static IEnumerable<RegistrationFinding> Findings(Settings s, int branches)
    {
        if (s.IsStandby)
        {
            yield return new(true, "This server is a standby, where nothing can be prepared or finished. Register the "
                + "primary.");
        }

        if (s.Prepared == 0)
        {
            yield return new(true, "max_prepared_transactions is 0, so PostgreSQL cannot prepare transactions. Set it "
                + $"to at least {branches} in postgresql.conf, then restart the server; {StandbysFirst}. "
                + "If you cannot change it, use AddOnePhasePostgreSql.")
            {
                IsOfPrepare = true,
            };
        }
        else if (s.Prepared < branches)
        {
            yield return new(false,
                $"max_prepared_transactions is {s.Prepared} and {branches} branches may be prepared "
                + "at a time: the rest will be refused. Raise it in postgresql.conf, then restart the server; "
                + $"{StandbysFirst}.")
            {
                IsOfPrepare = true,
            };
        }

        if (!s.SeesBackends)
        {
            string role = SqlText.Name(s.Role);
            string inherit = s.Version >= 160000 // from then on, each membership has its own setting
                ? " WITH INHERIT TRUE"
                : $"; and if it is a member already: ALTER ROLE {role} INHERIT";
            yield return new(false, $"The role {role} sees only its own sessions in pg_stat_activity, so branches of "
                + $"other roles cannot be monitored. Run as a superuser: GRANT pg_read_all_stats TO {role}{inherit};");
        }

        if (s.TrackActivities != "on")
        {
            yield return new(false, "track_activities is off, so Ccr cannot see whether a session is still using a "
                + "branch. Switch it on.");
        }

        if (s.SynchronousCommit == "off")
        {
            yield return new(false, "synchronous_commit is off: a crash may lose a confirmed transaction that has only "
                + "this database, and no message or callback. Switch it on for the roles that Ccr uses.");
        }

        if (s.Fsync != "on" || s.FullPageWrites != "on")
        {
            yield return new(false, "fsync or full_page_writes is off: a crash of the machine may lose prepared "
                + "branches, and with them the atomicity of every transaction. Switch both on.");
        }
    }

    private static async Task<int> VersionOfAsync(DbConnection connection, CancellationToken cancel) =>
        Convert.ToInt32(
            await Sql.ScalarAsync(connection, "SELECT current_setting('server_version_num')::int", cancel)
                .ConfigureAwait(false),
            CultureInfo.InvariantCulture);

    private static Settings ReadSettings(DbDataReader r) => new(
        (int)r.Number(0), (int)r.Number(1), r.Text(2), r.Text(3), r.GetBoolean(4), r.GetBoolean(5), r.Text(6),
        r.Text(7), r.Text(8), r.Text(9));
}
