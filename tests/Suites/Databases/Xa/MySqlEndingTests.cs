using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Xa.Tests;

/// <summary>Ccr rejects exactly the SQL that the server does not allow in an XA branch.</summary>
[Collection("MariaDB")]
public sealed class MySqlEndingTests(MariaDbFixture db)
{
    private const int WrongState = 1399;

    private static readonly string[] Endings =
    [
        "COMMIT", "commit work and chain", "ROLLBACK", "ROLLBACK AND CHAIN", "BEGIN", "begin work; SELECT 1",
        "START TRANSACTION", "XA START 'other'", "SELECT ';'; /* a */ COMMIT", "SELECT 'a\\''; COMMIT; -- '",
        "# a\nCOMMIT", "-- a\nCOMMIT", "/*!50000 COMMIT */", "/*M!COMMIT*/", "SELECT 1--1; COMMIT",
        "SET STATEMENT max_statement_time = 9 FOR COMMIT", "CREATE TABLE made (id int)", "CREATE INDEX i ON t (v)",
        "CREATE PROCEDURE p() BEGIN SELECT 1; END", "ALTER TABLE none ADD x int", "DROP TABLE IF EXISTS none",
        "RENAME TABLE none TO other", "TRUNCATE none", "LOCK TABLES t READ", "ANALYZE TABLE t", "CHECK TABLE t",
        "OPTIMIZE TABLE t", "REPAIR TABLE t", "FLUSH STATUS", "REVOKE SELECT ON t FROM nobody", "RESET QUERY CACHE",
        "SET PASSWORD FOR nobody = PASSWORD('x')",
    ];

    private static readonly string[] Others =
    [
        "SAVEPOINT a; ROLLBACK TO a; ROLLBACK WORK TO SAVEPOINT a; ROLLBACK /* b */ TO `a`; RELEASE SAVEPOINT a",
        "SELECT '; COMMIT', \"; COMMIT\", 1 AS `; COMMIT`, 'a\\'; COMMIT' /* ; COMMIT */ # ; COMMIT",
        "SELECT CASE WHEN 1 THEN 2 END, TRUNCATE(1.5, 0), v AS\nstart FROM t WHERE id = 0\nLOCK IN SHARE MODE",
        "BEGIN NOT ATOMIC DO 1; BEGIN DO 2; END; IF 1 THEN DO 3; END IF; END",
        "CREATE TEMPORARY TABLE x (id int); CREATE OR REPLACE TEMPORARY TABLE x (id int); DROP TEMPORARY TABLE x",
        "PREPARE s FROM 'SELECT 1'; EXECUTE s; DROP PREPARE s", "ANALYZE SELECT 1", "XA RECOVER", "UNLOCK TABLES",
        "SET AUTOCOMMIT = 1; SELECT 1",
    ];

    private static readonly string[] OnlyInMariaDb =
    [
        "/*M!", "SET STATEMENT", "RESET QUERY CACHE", "SET PASSWORD", "BEGIN NOT ATOMIC", "CREATE TEMPORARY",
        "ANALYZE SELECT",
    ];

    [Fact]
    public async Task The_server_agrees()
    {
        await using MySqlConnection session = await db.OpenAsync();
        ISessionDialect engine = MySqlDialect.Instance;
        string[] leftOut = db.Server.IsMySql ? OnlyInMariaDb : [];
        foreach (string sql in Endings.Concat(Others).Where(
            sql => !leftOut.Any(start => sql.StartsWith(start, StringComparison.Ordinal))))
        {
            string name = db.NewName();
            await MySqlDialect.Instance.BeginAsync(session, name);
            Exception? error = await Record.ExceptionAsync(() => session.RunAsync(sql));
            await MySqlDialect.Instance.RollbackAsync(session, name);

            bool ends = Endings.Contains(sql);
            Assert.True(ends ? error is MySqlException { Number: WrongState } : error is null, $"{sql}: {error}");
            Assert.True(ends == engine.EndsTransaction(new(sql, engine.ScannersFor(sql, session)[0])), sql);
        }
    }
}
