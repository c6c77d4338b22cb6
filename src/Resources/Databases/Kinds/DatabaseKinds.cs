using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The kinds of databases that a node serves, a row each.</summary>
internal sealed class DatabaseKinds
{
    private readonly List<DatabaseKind> _all =
    [
        new("postgresql", PostgreSqlDialect.Instance)
        {
            OtherNames = ["pgsql", "postgres", "pg", "npgsql"],
            LogLocks = (connection, log, start) => new PostgreSqlLogLocks(connection, log, start),
            Store = new PostgreSqlStore(),
            Messages = new PostgreSqlMessages(),
            Standalone = StandaloneSql.PostgreSql,
            Rows = new DecisionRows("ccr.decisions", "table_schema = 'ccr' AND table_name = 'decisions'", "\"C\""),
        },
        new("mysql", MySqlDialect.Instance)
        {
            OtherNames = ["mariadb", "maria", "mysqlconnector", UsualDriver.MySqlConnector.DecidingKind],
            LogLocks = (connection, log, start) => new MySqlLogLocks(connection, log, start),
            Store = new MySqlStore(),
            Messages = new MySqlMessages(),
            Standalone = StandaloneSql.MySql,
            Rows = new DecisionRows(
                "ccr_decisions", "table_schema = DATABASE() AND table_name = 'ccr_decisions'", null),
        },
    ];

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

    /// <summary>The kind that has this name, in capitals or not; null where there is none.</summary>
    public DatabaseKind? Find(string text) =>
        _all.Find(kind => NamesOf(kind).Contains(text.Trim(), StringComparer.OrdinalIgnoreCase));

    /// <summary>What is said of a kind that is none.</summary>
    public string NoSuchKind(string text) => NearestWord.Sentence(
        $"'{text}' {WirePhrases.UnknownKind}", text.Trim(), [.. _all.SelectMany(kind => NamesOf(kind).Take(2))],
        $"write {string.Join(" or ", _all.Select(kind => $"{kind.Name} (for {kind.Dialect.Product})"))}.");

    private static IEnumerable<string> NamesOf(DatabaseKind kind) => kind.OtherNames.Prepend(kind.Name);
}
