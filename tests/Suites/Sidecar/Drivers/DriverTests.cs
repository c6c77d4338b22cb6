using Ccr.Databases.Testing;
using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests;

/// <summary>Real clients use the parts of PostgreSQL's protocol that no recipe needs.</summary>
[Trait("Category", "Integration")]
public sealed class DriverTests(Servers servers) : ClientTest(servers)
{
    private static string[] Psql =>
        [.. InTransaction, PostgreSqlPrograms.Find("psql"), "-X", "-v", "ON_ERROR_STOP=1", "-d", "orders"];

    [Theory]
    [InlineData("simple", false)]
    [InlineData("extended", false)]
    [InlineData("prepared", false)]
    [InlineData("extended", true)]
    [InlineData("prepared", true)]
    public async Task Pgbench_keeps_what_it_commits(string mode, bool isPipelined)
    {
        string script = $"""
            \set n random(1, 1000)
            {(isPipelined ? @"\startpipeline" : "")}
            BEGIN;
            INSERT INTO ledger VALUES ('{Id}-undone');
            ROLLBACK;
            BEGIN;
            INSERT INTO ledger SELECT '{Id}-kept-' || gen_random_uuid() WHERE :n > 0;
            END;
            {(isPipelined ? @"\endpipeline" : "")}
            """;
        await File.WriteAllTextAsync(Folder.PathOf("script.sql"), script);

        await RunAsync([.. InTransaction, PostgreSqlPrograms.Find("pgbench"), "--no-vacuum", $"--protocol={mode}",
            "--transactions=50", "--file=script.sql", "orders"]);

        Assert.Equal(50, (await IdsAsync("orders", $"{Id}-kept-")).Length);
        Assert.Empty(await IdsAsync("orders", $"{Id}-undone"));
    }

    [Fact]
    public async Task Psql_copies_a_file_in_and_out()
    {
        string[] rows = [.. Enumerable.Range(10_000, 10_000).Select(n => $"{Id}-{n}")];
        await File.WriteAllLinesAsync(Folder.PathOf("in.txt"), rows);

        await RunAsync([.. Psql, "-c", @"\copy ledger FROM in.txt",
            "-c", $@"\copy (SELECT id FROM ledger WHERE id LIKE '{Id}%' ORDER BY id) TO out.txt"]);

        Assert.Equal(rows, await File.ReadAllLinesAsync(Folder.PathOf("out.txt")));
        Assert.Equal(rows, await IdsAsync("orders", Id));
    }

    [Fact]
    public async Task The_single_transaction_of_psql_commits_all_or_nothing()
    {
        string kept = $"INSERT INTO ledger VALUES ('{Id}-kept')", undone = $"INSERT INTO ledger VALUES ('{Id}-undone')";

        ProcessResult first = await RunAsync([.. Psql, "-1", "-c", kept]);
        ProcessResult second = await RunAsync([.. Psql, "-1", "-c", undone, "-c", kept], exitCode: 1);

        Assert.Equal("INSERT 0 1\n", first.Text);
        Assert.Contains("duplicate key", second.Error);
        Assert.Equal([$"{Id}-kept"], await IdsAsync("orders", Id));
    }

    [Theory]
    [Needs($"{Psycopg} {Wheel}")]
    [InlineData("pipeline")]
    [InlineData("failed_pipeline")]
    [InlineData("copy")]
    [InlineData("cancel")]
    [InlineData("notices")]
    [InlineData("prepared_statements")]
    [InlineData("nested_transactions")]
    public Task Psycopg_works_with(string feature) =>
        AssertPythonKeepsOneRowAsync(Python, "psycopg_cases.py", feature);

    [Theory]
    [Needs($"{Asyncpg} {Wheel}")]
    [InlineData("startup_parameters")]
    [InlineData("own_transactions")]
    public Task Asyncpg_works_with(string feature) =>
        AssertPythonKeepsOneRowAsync(Python, "asyncpg_cases.py", feature);
}
