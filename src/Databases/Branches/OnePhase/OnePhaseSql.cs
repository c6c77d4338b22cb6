using static System.FormattableString;

namespace Ccr.Resources.Xa;

/// <summary>All statements on the two tables of a one-phase database. Their values are numbers or hex digits.</summary>
internal sealed class OnePhaseSql(DecisionDialect dialect)
{
    /// <summary>The digits of a decision's key that identify its log.</summary>
    private const int LogDigits = 12;

    private readonly string _deciders = $"{dialect.TablePrefix}deciders", _outcomes = $"{dialect.TablePrefix}outcomes";

    /// <summary>For each table, a query that fails if it is missing, and the statement that creates it.</summary>
    public (string Probe, string Create)[] Tables =>
    [
        Table(_deciders, "id CHAR(16) NOT NULL PRIMARY KEY, origin CHAR(16) NOT NULL"),
        Table(_outcomes, "id CHAR(32) NOT NULL PRIMARY KEY, is_commit SMALLINT NOT NULL, created BIGINT NOT NULL"),
    ];

    public string AddDecider(ulong number, string origin) =>
        $"INSERT INTO {_deciders} (id, origin) VALUES ('{number:x16}', '{origin}')";

    public string ReadOrigin(ulong number) => $"SELECT origin FROM {_deciders} WHERE id = '{number:x16}'";

    /// <summary>
    /// The statement that inserts a decision. It violates NOT NULL in any database that does not have the decider's
    /// number.
    /// </summary>
    public string Decide(Guid action, ulong number, bool commits, long unixSeconds) =>
        $"INSERT INTO {_outcomes} (id, is_commit, created) VALUES ('{action:N}', "
        + Invariant($"(SELECT {(commits ? 1 : 0)} FROM {_deciders} WHERE id = '{number:x16}'), {unixSeconds})");

    public string Read(Guid action) => $"SELECT is_commit FROM {_outcomes} WHERE id = '{action:N}'";

    public string ReadOld(ulong logHash, long unixSeconds) =>
        $"SELECT id FROM {_outcomes} WHERE id LIKE '{AssistedName.RangeOf(logHash).First.ToString("N")[..LogDigits]}%' "
        + Invariant($"AND is_commit = 1 AND created < {unixSeconds}");

    public string Delete(IEnumerable<Guid> actions) =>
        $"DELETE FROM {_outcomes} WHERE is_commit = 1 AND id IN ({string.Join(", ", actions.Select(Literal))})";

    private static string Literal(Guid action) => $"'{action:N}'";

    private (string, string) Table(string name, string columns) =>
        ($"SELECT id FROM {name} WHERE 1 = 0", dialect.CreateTable(name, columns));
}
