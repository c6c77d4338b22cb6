using System.Data.Common;

namespace Ccr.Runtime.Tests;

/// <summary>A statement that names a MyISAM or MEMORY table as its target is refused. The table t is InnoDB.</summary>
[Trait("Category", "Integration")]
public sealed class NonTransactionalTableTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Tables = """
        CREATE TABLE kept (id int, hits int) ENGINE = MyISAM; INSERT INTO kept VALUES (1, 0);
        CREATE TABLE `a``b` (id int) ENGINE = MEMORY; ALTER TABLE t ADD stock int; INSERT INTO t VALUES (1, 0)
        """;

    private const string Contents =
        "SELECT CONCAT(COUNT(*), '/', SUM(hits), '/', (SELECT COUNT(*) FROM `a``b`)) FROM kept";

    private static readonly string[] Writes =
    [
        "INSERT INTO kept VALUES (2, 1)", "insert low_priority ignore kept(id) values (2)", "REPLACE kept SET id = 2",
        "INSERT INTO `OWN` . `kept` SELECT * FROM t", "INSERT INTO `a``b` VALUES (1)", "DELETE FROM kept",
        "UPDATE IGNORE kept AS k SET hits = 1", "SELECT 'a;\\''; /* b */ UPDATE -- c\nkept SET hits = 1",
        "INSERT INTO t VALUES (2, 0); /*!50000 DELETE FROM kept */", "USE mysql; USE OWN; DELETE QUICK FROM kept",
        "UPDATE t JOIN kept k ON k.id = t.id SET t.stock = IF(1, 2, 3), k.hits = 1", "UPDATE t, kept SET hits = 1",
        "UPDATE (t LEFT JOIN OWN.kept USING (id)) SET kept.hits = 1", "DELETE k FROM t JOIN kept AS k USING (id)",
        "DELETE FROM t.*, k.* USING t, kept k", "LOAD DATA INFILE 'rows' IGNORE INTO TABLE kept",
        "WITH one AS (SELECT 1 AS id) UPDATE kept JOIN one USING (id) SET hits = 1",
        "SET STATEMENT max_statement_time = 9 FOR UPDATE kept SET hits = 1",
        "BEGIN NOT ATOMIC IF 1 THEN DELETE FROM kept; END IF; END",
    ];

    private static readonly string[] Others =
    [
        "SELECT * FROM kept FOR UPDATE", "INSERT INTO t SELECT * FROM kept ON DUPLICATE KEY UPDATE stock = 1",
        "UPDATE t JOIN kept ON kept.id = t.id SET stock = hits", "UPDATE kept k, t SET t.stock = k.hits",
        "UPDATE t kept, OWN.kept t SET kept.stock = 1", "UPDATE t SET stock = (SELECT MAX(hits) FROM kept)",
        "UPDATE t, (SELECT id, hits FROM kept) k SET stock = hits", "DELETE t FROM kept JOIN t ON t.id < kept.id",
        "DELETE FROM t WHERE id NOT IN (SELECT id FROM kept)", "EXPLAIN DELETE FROM kept",
        "SELECT REPLACE('a', 'b', 'c'), INSERT('a', 1, 1, 'b'), '; DELETE FROM kept' FROM kept # ; DELETE FROM kept",
    ];

    [Fact]
    public async Task A_write_is_refused_before_it_runs_and_a_read_is_not()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock]);
        await WriteAsync(ccr, 0, stock);
        await stock.AskAsync(Tables);

        foreach (string sql in Writes)
        {
            Exception? error = await Record.ExceptionAsync(() => RunAsync(ccr, sql.Replace("OWN", stock.Own)));
            Assert.True(error?.Message.Contains("ENGINE = InnoDB"), $"{sql}: {error}");
        }

        foreach (string sql in Others)
        {
            await RunAsync(ccr, sql.Replace("OWN", stock.Own));
        }

        Assert.Equal("1/0/0", await stock.AskAsync(Contents));
        await stock.AskAsync("ALTER TABLE kept ENGINE = InnoDB");
        await RunAsync(ccr, Writes[0]);
        Assert.Equal("2/1/0", await stock.AskAsync(Contents));
    }

    [Fact]
    public async Task A_batch_and_a_blocking_call_are_refused_and_the_work_cannot_commit()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync(Tables);
        await using CcrRuntime ccr = await StartAsync([stock]);

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(async cancel =>
        {
            DbConnection connection = await ccr.OpenAsync("stock", cancel);
            await ExecuteAsync(connection, "INSERT INTO t VALUES (2, 0)");
            using DbBatch batch = connection.CreateBatch();
            foreach (string sql in (string[])["SELECT 1", "DELETE FROM kept"])
            {
                batch.BatchCommands.Add(batch.CreateBatchCommand());
                batch.BatchCommands[^1].CommandText = sql;
            }

            Assert.ThrowsAny<DbException>(() => batch.ExecuteNonQuery());
        }));

        Assert.Contains("`kept` has the engine MyISAM", error.Message);
        Assert.Equal("1/0/0", await stock.AskAsync(Contents));
        await AssertEndedAsync(2, isThere: false, stock);
    }

    [Fact]
    public async Task The_check_leaves_the_session_as_it_was()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync($"{Tables}; CREATE TABLE counts (n int); CREATE TABLE modes (m text)");
        await using CcrRuntime ccr = await StartAsync([stock]);

        await ccr.RunAsync(async cancel =>
        {
            DbConnection connection = await ccr.OpenAsync("stock", cancel);
            await ExecuteAsync(connection, "SET sql_mode = 'ANSI'");
            await ExecuteAsync(connection, "INSERT INTO t VALUES (2, 0), (3, 0)");
            await ExecuteAsync(connection, "INSERT INTO counts VALUES (ROW_COUNT())");
            await ExecuteAsync(connection, "INSERT INTO \"modes\" VALUES (@@sql_mode)");
            await stock.AskAsync("INSERT INTO t VALUES (4, 0)");

            await using DbCommand read = connection.CreateCommand();
            read.CommandText = "SELECT COUNT(*) FROM t";
            Assert.Equal(4L, await read.ExecuteScalarAsync(cancel)); // no snapshot was taken before
        }, new CcrRunOptions { IsolationLevel = System.Data.IsolationLevel.RepeatableRead });

        Assert.Equal("2", await stock.AskAsync("SELECT n FROM counts"));
        Assert.Contains("ANSI", (await stock.AskAsync("SELECT m FROM modes")).Split(','));
        Exception error = await Assert.ThrowsAnyAsync<DbException>(
            () => RunAsync(ccr, "SET sql_mode = 'ANSI'", "DELETE FROM \"kept\""));
        Assert.Contains("MyISAM", error.Message);
    }

    private static Task RunAsync(CcrRuntime ccr, params string[] statements) => ccr.RunAsync(async cancel =>
    {
        foreach (string sql in statements)
        {
            await ExecuteAsync(await ccr.OpenAsync("stock", cancel), sql);
        }
    });
}
