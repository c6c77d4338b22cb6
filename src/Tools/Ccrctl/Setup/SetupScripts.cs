using Ccr.Databases.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Setup;

/// <summary>The SQL that prepares a database for an application whose user may not create tables.</summary>
internal static class SetupScripts
{
    private const string Rights = "SELECT, INSERT, UPDATE, DELETE";

    /// <summary>Only the DBA knows the right values, so the settings are comments.</summary>
    private const string PostgreSqlSettings = """
        -- The server needs one prepared transaction for each connection of Ccr.
        -- Raise the setting on the standbys first. It needs a restart.
        --   ALTER SYSTEM SET max_prepared_transactions = 200;
        -- With Patroni, set it with patronictl edit-config instead.
        DO $$ BEGIN
            IF current_setting('max_prepared_transactions') = '0' THEN
                RAISE WARNING 'Ccr needs max_prepared_transactions above 0.' USING
                HINT = 'ALTER SYSTEM SET max_prepared_transactions = 200; then restart.';
            END IF;
        END $$;
        """;

    private const string MySqlSettings = """
        -- The server's option file needs these settings, or their defaults:
        --   innodb_flush_log_at_trx_commit = 1
        --   sync_binlog = 1, if it has a binary log
        --   performance_schema = ON, in MySQL
        -- Grant CONNECTION ADMIN (MySQL: CONNECTION_ADMIN) only if Ccr also has to
        -- end the connections of other users. Without it, Ccr warns at its start.
        """;

    public static Dictionary<string, Func<string, bool, string>> ByEngine { get; } = new()
    {
        ["postgresql"] = PostgreSql,
        ["mariadb"] = (user, messages) => MySql(AccountOf(user), messages, "PROCESS", SetupAdvice.OfMariaDbReplicas),
        ["mysql"] = (user, messages) =>
            MySql(AccountOf(user), messages, "PROCESS, XA_RECOVER_ADMIN", SetupAdvice.OfMySqlReplicas)
            + $"\nGRANT SELECT ON performance_schema.data_lock_waits TO {AccountOf(user)};",
        ["sqlite"] = (_, _) => OnePhase(UsualDriver.Sqlite),
        ["sqlserver"] = (user, _) => OnePhase(UsualDriver.SqlClient) + SqlServerGrants(user),
    };

    /// <summary>psql goes on after an error, so the check and the creation are one statement.</summary>
    private static string SchemaForRoleCcr => $"""
        DO $$ BEGIN
            IF to_regnamespace('ccr') IS NULL AND replace(coalesce(
                (SELECT substr(one, 13) FROM pg_db_role_setting, unnest(setconfig) one
                    WHERE setrole = to_regrole('ccr') AND one ~ '^search_path=' AND setdatabase IN
                        (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
                    ORDER BY setdatabase DESC LIMIT 1),
                current_setting('search_path')), '$user', 'ccr') ~ '{CcrSchema.SearchedEarly}'
            THEN
                RAISE EXCEPTION {SqlText.Literal(CcrSchema.WouldHide("ccr"))};
            END IF;
            CREATE SCHEMA IF NOT EXISTS ccr;
        END $$;
        """;

    private static string PostgreSql(string user, bool messages)
    {
        string role = SqlText.Name(user);
        string definitions = $"{DefinitionsOf(new PostgreSqlMessages())}{SendFunctions.Tables.Definitions};\n";
        string[] tables =
            ["decisions", "slots", "log", .. MessageTables(messages, "outbox_servers", SendFunctions.Receivers)];
        string grants = string.Concat(tables.Select(table => $"GRANT {Rights} ON ccr.{table} TO {role};\n"))
            + (messages ? $"GRANT SELECT ON ALL SEQUENCES IN SCHEMA ccr TO {role}; -- for backups\n" : "");
        return $"""
            -- Run this in each database of the application, as a superuser.
            {(user == "ccr" ? SchemaForRoleCcr : "CREATE SCHEMA IF NOT EXISTS ccr;")}
            {DecisionTableSetup.Table};
            {PostgreSqlStore.Tables};
            {(messages ? definitions : "")}
            GRANT USAGE ON SCHEMA ccr TO {role};
            {grants}-- Ccr reads other sessions, and the positions of standbys.
            GRANT pg_read_all_stats TO {role};

            {PostgreSqlSettings}
            """;
    }

    /// <summary>The server draws the comment, so that one script can serve several databases.</summary>
    private static string MySql(string account, bool messages, string privileges, string ofReplicas)
    {
        string[] tables = ["decisions", "slots", "log", .. MessageTables(messages, "outbox_keys", "outbox_servers")];
        string grants = string.Concat(tables.Select(table => $"GRANT {Rights} ON ccr_{table} TO {account};\n"));
        return $"""
            -- Run this in each database of the application, as an administrator.
            {MySqlSettings}

            -- The comment of this table identifies the database. Never change it.
            SET @ccr_table = CONCAT('CREATE TABLE IF NOT EXISTS ccr_decisions (
            {MySqlDecisions.Columns})
                ENGINE = InnoDB COMMENT ''Commit decisions of Ccr, ', UUID(), '''');
            PREPARE ccr_table FROM @ccr_table;
            EXECUTE ccr_table;
            {MySqlStore.Tables};
            {(messages ? DefinitionsOf(new MySqlMessages()) : "")}
            {grants}GRANT {privileges} ON *.* TO {account};

            -- Only with replicas: Ccr reads their positions as this user, whom they must accept too.
            GRANT {ofReplicas} ON *.* TO {account};
            """;
    }

    private static string OnePhase(UsualDriver driver) =>
        string.Join('\n', new OnePhaseSql(driver.Local!).Tables.Select(table => $"{table.Create};"));

    private static string SqlServerGrants(string user)
    {
        string name = $"[{user.Replace("]", "]]", StringComparison.Ordinal)}]";
        return $"\nGRANT SELECT, INSERT ON ccr_deciders TO {name};"
            + $"\nGRANT SELECT, INSERT, DELETE ON ccr_outcomes TO {name};";
    }

    private static string[] MessageTables(bool messages, params string[] ofEngine) =>
        messages ? ["message_tables", "outbox", .. ofEngine, "outbox_jobs", "outbox_calls", "inbox"] : [];

    private static string DefinitionsOf(MessageSql sql) => string.Concat(
        $"{sql.OutboxTables.Definitions};{sql.JobTables.Definitions};{sql.InboxTables.Definitions}"
            .Split(';', StringSplitOptions.TrimEntries).Distinct().Select(statement => $"{statement};\n"));

    /// <summary>NAME or NAME@HOST, with or without quotes.</summary>
    private static string AccountOf(string user) => string.Join(
        '@',
        (user.LastIndexOf('@') is > 0 and var at ? [user[..at], user[(at + 1)..]] : new[] { user })
            .Select(part => $"`{part.Trim('\'', '`').Replace("`", "``", StringComparison.Ordinal)}`"));
}
