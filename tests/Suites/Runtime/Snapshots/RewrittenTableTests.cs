using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <summary>ReadAsync beside statements after which an older snapshot misses a table's rows.</summary>
[Trait("Category", "Integration")]
public sealed class RewrittenTableTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    private const string Tables = """
        CREATE TABLE jobs AS SELECT 7 AS id; CREATE TABLE spare (id int);
        CREATE TABLE parts (id int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parts DEFAULT;
        INSERT INTO parts VALUES (7)
        """;

    private const string NewPart = "CREATE TABLE next PARTITION OF parts DEFAULT; INSERT INTO parts VALUES (7)";

    [Fact]
    [Trait("Servers", "All")]
    public async Task A_report_runs_again_or_fails_with_the_name_of_a_table_that_it_has_read()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        (string Read, string Change)[] changes =
        [
            ("jobs", "TRUNCATE jobs; INSERT INTO jobs VALUES (7)"),
            ("jobs", "ALTER TABLE jobs ALTER id TYPE bigint"),
            ("jobs", "DROP TABLE jobs; CREATE TABLE jobs AS SELECT 7 AS id"),
            ("jobs", "INSERT INTO spare VALUES (7); ALTER TABLE jobs RENAME TO old; ALTER TABLE spare RENAME TO jobs"),
            ("parts", "TRUNCATE parts; INSERT INTO parts VALUES (7)"),
            ("parts", "DROP TABLE part"),
            ("parts", "ALTER TABLE parts DETACH PARTITION part"),
        ];
        foreach ((string table, string change) in changes)
        {
            await databases[1].AskAsync($"DROP TABLE IF EXISTS jobs, spare, old, parts, part, next; {Tables}");

            Exception refused = await Assert.ThrowsAsync<CcrRefusedException>(
                () => CountAsync(ccr, databases[1], change, table, Once));

            Assert.Matches("The table public.(jobs|spare|part) in stock was truncated", refused.Message);
        }

        Assert.Equal(1, await CountAsync(ccr, databases[1], "TRUNCATE jobs; INSERT INTO jobs VALUES (7)", "jobs"));
        await databases[1].AskAsync(NewPart);
        Assert.Equal(1, await CountAsync(ccr, databases[1], "TRUNCATE jobs; ANALYZE parts", "parts", Once));
        Assert.Equal(0, await CountAsync(ccr, databases[1], "CREATE INDEX ON jobs (id); VACUUM jobs", "jobs", Once));
    }

    [Fact]
    [Trait("Servers", "All")]
    public async Task A_report_runs_again_although_an_error_or_a_savepoint_has_released_its_locks()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await databases[1].AskAsync(Tables);
        const string Fill = "CREATE INDEX ON jobs (id); INSERT INTO jobs VALUES (7)";
        string[] queries =
        [
            "SELECT id FROM jobs", "SELECT (7 / count(*))::int FROM jobs",
            "SAVEPOINT a; SELECT coalesce(max(id), 0) FROM jobs; ROLLBACK TO a",
            "SAVEPOINT a; SET enable_seqscan = off; SELECT 7 * count(*)::int FROM jobs WHERE id = 7; ROLLBACK TO a",
        ];
        foreach (string query in queries)
        {
            foreach (string change in (string[])["TRUNCATE jobs", "DROP TABLE jobs; CREATE TABLE jobs (id int)"])
            {
                int attempts = 0;

                int id = await ccr.ReadAsync(NamesOf(databases), async cancel =>
                {
                    await databases[1].AskAsync(++attempts == 1 ? $"{change}; {Fill}" : "SELECT 1");
                    return await (await ccr.OpenAsync("stock", cancel)).QuerySingleAsync<int>(query);
                });

                Assert.Equal((7, 2, query, change), (id, attempts, query, change));
            }
        }

        // The pooled session has just read the table, and this report does not.
        Assert.Equal(1, await CountAsync(ccr, databases[1], "TRUNCATE jobs", "parts", Once));
    }

    [Theory]
    [Trait("Servers", "All")]
    [InlineData("ALTER TABLE jobs MODIFY id bigint")]
    [InlineData("TRUNCATE jobs; INSERT INTO jobs VALUES (7)")]
    public async Task It_also_runs_again_in_MariaDB(string change)
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: true);
        CcrRuntime ccr = await StartShopAsync(databases);
        await databases[1].AskAsync("CREATE TABLE jobs (id int); INSERT INTO jobs VALUES (7)");

        Assert.Equal(1, await CountAsync(ccr, databases[1], change, "jobs"));
    }

    /// <summary>The change is made in the first attempt, between the snapshot and the query.</summary>
    private static Task<long> CountAsync(
        CcrRuntime ccr, Db stock, string change, string table, CcrRunOptions? options = null)
    {
        Queue<string> statements = new(change.Split(';'));
        return ccr.ReadAsync(
            ["orders", "stock"],
            async cancel =>
            {
                while (statements.TryDequeue(out string? statement))
                {
                    await stock.AskAsync(statement);
                }

                return await (await ccr.OpenAsync("stock", cancel))
                    .QuerySingleAsync<long>($"SELECT count(*) FROM {table}");
            },
            options);
    }
}
