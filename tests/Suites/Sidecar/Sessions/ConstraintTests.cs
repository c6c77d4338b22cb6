using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests.Sessions;

/// <summary>The mode of SET CONSTRAINTS ends with the driver's own transaction.</summary>
[Trait("Category", "Integration")]
public sealed class ConstraintTests(Servers servers) : SidecarTest(servers)
{
    private const string Immediate = "SET CONSTRAINTS ALL IMMEDIATE", Deferred = "SET CONSTRAINTS ALL DEFERRED";

    /// <summary>The constraint of "late" is initially deferred, and that of "early" is not.</summary>
    [Theory]
    [InlineData("BEGIN", Immediate, "COMMIT", "BEGIN", "INSERT INTO late VALUES (1), (1)", "DELETE FROM late",
        "COMMIT")]
    [InlineData("BEGIN", Deferred, "COMMIT", "BEGIN", "INSERT INTO early VALUES (1), (1)", "ROLLBACK")]
    [InlineData("BEGIN", "SET CONSTRAINTS late_n_key IMMEDIATE", "COMMIT AND CHAIN", "INSERT INTO late VALUES (1), (1)",
        "ROLLBACK")]
    [InlineData("BEGIN", Deferred, "INSERT INTO early VALUES (1), (1)", "COMMIT", "INSERT INTO early VALUES (2), (2)")]
    public async Task Each_transaction_begins_with_the_defined_modes(params string[] statements)
    {
        await Servers.First.ExecuteAsync(
            $"""
            CREATE SCHEMA s{Id} CREATE TABLE late (n int UNIQUE INITIALLY DEFERRED)
                CREATE TABLE early (n int UNIQUE DEFERRABLE)
            """,
            "orders");
        string path = $"search_path\0s{Id}\0";
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver plain =
            await RawDriver.OpenAsync(Servers.First.Port, Startup($"user\0ccr\0database\0orders\0{path}"));
        List<string> expected = [], actual = [];
        foreach (string sql in statements)
        {
            expected.Add(await plain.QueryAsync(sql));
        }

        using RawDriver lent = await RawDriver.OpenAsync(transaction, "orders", path);
        foreach (string sql in statements)
        {
            actual.Add(await lent.QueryAsync(sql));
        }

        Assert.Equal(expected, actual);
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
    }
}
