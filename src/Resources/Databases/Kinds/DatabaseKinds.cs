using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The one list of the kinds of databases, and of what each can do.</summary>
internal sealed class DatabaseKinds
{
    private readonly List<DatabaseKind> _all =
    [
        Of(UsualDriver.Npgsql) with
        {
            OtherNames = ["pgsql", "postgres", "pg", "npgsql"],
            LogLocks = (connection, log, start) => new PostgreSqlLogLocks(connection, log, start),
            Store = new PostgreSqlStore(),
            Messages = new PostgreSqlMessages(),
            Standalone = StandaloneSql.PostgreSql,
            Rows = new DecisionRows("ccr.decisions", "table_schema = 'ccr' AND table_name = 'decisions'", "\"C\""),
        },
        Of(UsualDriver.MySqlConnector) with
        {
            OtherNames = ["mariadb", "maria", "mysqlconnector", UsualDriver.MySqlConnector.DecidingKind],
            LogLocks = (connection, log, start) => new MySqlLogLocks(connection, log, start),
            Store = new MySqlStore(),
            Messages = new MySqlMessages(),
            Standalone = StandaloneSql.MySql,
            Rows = new DecisionRows(
                "ccr_decisions", "table_schema = DATABASE() AND table_name = 'ccr_decisions'", null),
        },
        Of(UsualDriver.Sqlite) with { OtherNames = ["sqlite3"] },
        Of(UsualDriver.SqlClient) with { OtherNames = ["mssql"] },
    ];

    /// <summary>The kinds that a manager serves.</summary>
    public IEnumerable<DatabaseKind> Served() => _all.Where(kind => kind.CanPrepare);

    /// <summary>Adds one of a program's own.</summary>
    /// <exception cref="ArgumentException">One of its names means another kind.</exception>
    public void Add(DatabaseKind kind)
    {
        foreach (string name in NamesOf(kind))
        {
            if (Find(name) is { } other)
            {
                throw new ArgumentException(
                    $"'{name}' is a name of the kind {other.Name}: give {kind.Name} another one.", nameof(kind));
            }
        }

        _all.Add(kind);
    }

    /// <summary>The served kind that has this name, in capitals or not; null where there is none.</summary>
    public DatabaseKind? Find(string text) => FindAny(text) is { CanPrepare: true } kind ? kind : null;

    /// <summary>The same among all kinds. A program's own kind may have the name of a one-phase kind.</summary>
    public DatabaseKind? FindAny(string text) =>
        _all.FindLast(kind => NamesOf(kind).Contains(text.Trim(), StringComparer.OrdinalIgnoreCase));

    /// <summary>What is said of a kind that is none.</summary>
    public string NoSuchKind(string text) => FindAny(text) is { } known
        ? $"'{text}' {WirePhrases.UnknownKind} that nodes and ccrctl support. {known.Dialect.Product} takes part as a "
            + "one-phase database: add it in the application's call of AddCcr, with an embedded manager."
        : NearestWord.Sentence(
            $"'{text}' {WirePhrases.UnknownKind}", text.Trim(), [.. _all.SelectMany(kind => NamesOf(kind).Take(2))],
            $"write {string.Join(" or ", Served().Select(kind => $"{kind.Name} (for {kind.Dialect.Product})"))}.");

    private static DatabaseKind Of(UsualDriver driver) => new(driver.Kind, driver.Dialect) { Usual = driver };

    private static IEnumerable<string> NamesOf(DatabaseKind kind) => kind.OtherNames.Prepend(kind.Name);
}
