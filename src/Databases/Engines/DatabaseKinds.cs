using System.Data.Common;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The one list of the kinds of databases, and of what each can do.</summary>
internal sealed class DatabaseKinds
{
    private readonly List<Entry> _all =
    [
        TwoPhase(UsualDriver.Npgsql, kind => kind with
        {
            OtherNames = ["pgsql", "postgres", "pg", "npgsql"],
            LogLocks = (connection, log, start) => new PostgreSqlLogLocks(connection, log, start),
            Store = new PostgreSqlStore(),
            Messages = new PostgreSqlMessages(),
            Standalone = StandaloneSql.PostgreSql,
            Snapshots = new PostgreSqlSnapshots(),
            Rows = new DecisionRows("ccr.decisions", "table_schema = 'ccr' AND table_name = 'decisions'", "\"C\""),
        }),
        TwoPhase(UsualDriver.MySqlConnector, kind => kind with
        {
            OtherNames = ["mariadb", "maria", "mysqlconnector", UsualDriver.MySqlConnector.DecidingKind],
            LogLocks = (connection, log, start) => new MySqlLogLocks(connection, log, start),
            Store = new MySqlStore(),
            Messages = new MySqlMessages(),
            Standalone = StandaloneSql.MySql,
            Snapshots = new MySqlSnapshots(),
            Rows = new DecisionRows(
                "ccr_decisions", "table_schema = DATABASE() AND table_name = 'ccr_decisions'", null),
        }),
        OnePhase(UsualDriver.Sqlite, "sqlite3"),
        OnePhase(UsualDriver.SqlClient, "mssql"),
    ];

    /// <summary>The drivers of the built-in kinds that a manager serves.</summary>
    public List<UsualDriver> ServedDrivers() =>
        [.. _all.Where(one => one.Served is not null).Select(one => one.Driver).OfType<UsualDriver>()];

    /// <summary>Loads them for nodes and ccrctl.</summary>
    public void LoadDrivers(Dictionary<string, DbProviderFactory> byKind) =>
        ServedDrivers().ForEach(driver => byKind[driver.Kind] = driver.Load());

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

        _all.Add(new(NamesOf(kind), null, kind));
    }

    /// <summary>The served kind that has this name, in capitals or not; null where there is none.</summary>
    public DatabaseKind? Find(string text) => EntryOf(text)?.Served;

    /// <summary>The driver of any built-in kind, or null.</summary>
    public UsualDriver? DriverOf(string text) => EntryOf(text)?.Driver;

    public string NoSuchKind(string text, bool isOfApplication = false) => DriverOf(text) is { } known
        ? $"'{text}' {WirePhrases.UnknownKind} that nodes and ccrctl support. {known.Product} takes part as a "
            + "one-phase database: add it in the application's call of AddCcr, with an embedded manager."
        : NearestWord.Sentence(
            $"'{text}' {WirePhrases.UnknownKind}", text.Trim(), [.. _all.SelectMany(one => one.Names.Take(2))],
            $"write {Choices()}{(isOfApplication ? $" or {UsualDriver.Sqlite.Kind}" : "")}.");

    /// <summary>The served kinds, for messages and help.</summary>
    public string Choices() => string.Join(" or ", _all.Select(one => one.Served).OfType<DatabaseKind>()
        .Select(kind => $"{kind.Name} (for {kind.Dialect.Product})"));

    private static Entry TwoPhase(UsualDriver driver, Func<DatabaseKind, DatabaseKind> describe)
    {
        DatabaseKind kind = describe(new(driver.Kind, driver.TwoPhase!));
        return new(NamesOf(kind), driver, kind);
    }

    private static Entry OnePhase(UsualDriver driver, string otherName) => new([driver.Kind, otherName], driver, null);

    private static string[] NamesOf(DatabaseKind kind) => [kind.Name, .. kind.OtherNames];

    /// <summary>A program's own kind may have the name of a one-phase kind.</summary>
    private Entry? EntryOf(string text) =>
        _all.FindLast(one => one.Names.Contains(text.Trim(), StringComparer.OrdinalIgnoreCase));

    /// <param name="Names">Its own name comes first.</param>
    /// <param name="Driver">Null for a program's own kind.</param>
    /// <param name="Served">Null if it cannot prepare, so that a manager has nothing to scan (ADR 0035).</param>
    private sealed record Entry(string[] Names, UsualDriver? Driver, DatabaseKind? Served);
}
