using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests.Sessions;

/// <summary>Outside BEGIN, an error undoes only its statement.</summary>
[Trait("Category", "Integration")]
public sealed class StatementErrorTests(Servers servers) : SidecarTest(servers)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_work_goes_on_after_a_duplicate(bool isParsed)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");

        // The driver does not wait for any response.
        await driver.WriteAsync(
            [.. Single(Insert("a")), .. Single($"{Insert("b")}, ('{Id}a')"), .. Single(Insert("c"))]);
        foreach (string end in (string[])["C:INSERT 0 1 Z:I", "E:23505 Z:I", "C:INSERT 0 1 Z:I"])
        {
            Assert.EndsWith(end, await driver.SendAsync([]), StringComparison.Ordinal);
        }

        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        Assert.Equal([$"{Id}a", $"{Id}c"], await IdsAsync("orders", Id));

        byte[] Single(string sql) => isParsed ? [.. Extended(sql), .. Sync] : Query(sql);
    }

    [Theory]
    [InlineData("40001")]
    [InlineData("40P01")]
    public async Task A_conflict_fails_the_attempt_although_the_program_goes_on(string code)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
        using RawDriver other = await RawDriver.OpenAsync(transaction, "orders");
        await driver.QueryAsync(Insert("a"));

        Assert.Equal($"E:{code} Z:I", await driver.QueryAsync($"DO $$BEGIN RAISE SQLSTATE '{code}'; END$$"));

        Assert.Equal("E:25P02 Z:I", await driver.QueryAsync(Insert("b")));
        Assert.Equal("E:25P02 Z:I", await other.QueryAsync(Insert("c")));
        Assert.Equal("E:25P02 Z:I", await other.SendAsync([.. Extended(Insert("d")), .. Sync]));
        Assert.Equal("open", (await transaction.SendAsync("commit")).State);
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Fact]
    public async Task A_lock_stays_when_a_later_statement_of_its_pipeline_fails()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
        await driver.SendAsync([.. Extended("SELECT pg_advisory_lock(8)"), .. Extended("SELECT 1/0"), .. Sync]);

        await driver.QueryAsync("SELECT pg_advisory_unlock(8); SELECT 1/0");

        Assert.Equal("false", await Servers.First.ScalarAsync("SELECT pg_try_advisory_xact_lock(8)::text", "orders"));
    }

    private string Insert(string row) => $"INSERT INTO ledger VALUES ('{Id}{row}')";
}
