namespace Ccr.Runtime.Tests.OnePhase;

/// <summary>SQLite's decision covers only its main file.</summary>
[Trait("Category", "Long")]
public sealed class AttachedFileTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    [Fact]
    public async Task Only_a_write_to_an_attached_file_and_to_another_database_is_refused()
    {
        Db orders = await DatabaseAsync("orders");
        string more = CreateFile("more");
        CcrRuntime ccr = await StartWithCartAsync([orders]);

        // The pool's connection keeps the attachment for the later transactions.
        await RejectedAsync(
            () => RunAsync(1, $"ATTACH '{Folder}/more.db' AS more; INSERT INTO more.t VALUES (1)"), "attached file");
        await RejectedAsync(() => RunAsync(1, "INSERT INTO more.t VALUES (1)"), "attached file");
        await RunAsync(2, "INSERT INTO main.t SELECT 2 + count(*) FROM more.t");
        await RunAsync(3, "CREATE TEMP TABLE scratch AS SELECT 1");
        await ccr.RunAsync(
            async cancel => await ExecuteAsync(await ccr.OpenAsync("cart", cancel), "INSERT INTO more.t VALUES (4)"));

        Assert.Equal(("2", "4"), (RowsOf(Cart), RowsOf(more)));
        Assert.Equal("2,3", await orders.AskAsync("SELECT string_agg(id::text, ',' ORDER BY id) FROM t"));

        Task RunAsync(int row, string sql) => ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(await ccr.OpenAsync("cart", cancel), sql);
            await InsertAsync(await ccr.OpenAsync("orders", cancel), row);
        });
    }

    [Fact]
    public async Task A_transaction_with_an_attached_file_takes_the_main_files_lock_at_once()
    {
        CreateFile("more");
        CcrRuntime ccr = await StartWithCartAsync([await DatabaseAsync("orders")]);
        await ccr.RunAsync(
            async cancel => await ExecuteAsync(await ccr.OpenAsync("cart", cancel), $"ATTACH '{Folder}/more.db' AS m"));

        await ccr.RunAsync(async cancel =>
        {
            await ccr.OpenAsync("cart", cancel);

            Assert.Contains("locked", Assert.ThrowsAny<Exception>(
                () => Ask($"{Cart};Default Timeout=1", "BEGIN IMMEDIATE")).Message);
        });
    }
}
