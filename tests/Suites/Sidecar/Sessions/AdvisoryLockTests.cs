using Ccr.Databases.Testing;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>An advisory lock of the session lasts until the real end of the transaction, and no longer.</summary>
[Trait("Category", "Integration")]
public sealed class AdvisoryLockTests(Servers servers) : SidecarTest(servers)
{
    private const string Lock = "SELECT pg_advisory_lock(-7)", Unlock = "SELECT pg_advisory_unlock(-7)";

    [Theory]
    [InlineData("-7", Lock, Unlock)]
    [InlineData("-7", Lock)]
    [InlineData("-7", $"{Lock}; {Unlock}")]
    [InlineData("-7", Lock, "SELECT pg_advisory_unlock_all()")]
    [InlineData("-7", Lock, "DISCARD ALL")]
    [InlineData("-7", "BEGIN", Lock, "ROLLBACK", "BEGIN", Unlock, "ROLLBACK")]
    [InlineData("-7", "BEGIN", "SAVEPOINT a", Lock, "ROLLBACK TO a", "COMMIT", "BEGIN", Unlock, "ROLLBACK")]
    [InlineData("-7", $"PREPARE p AS {Lock}", "EXECUTE p", "BEGIN", Unlock, "ROLLBACK")]
    [InlineData("-7", "DO $$BEGIN EXECUTE 'SELECT pg_advisory' || '_lock(-7)'; END$$", Unlock)]
    [InlineData("-7", "DO $$BEGIN EXECUTE 'SELECT pg_advisory' || '_lock(-7)'; END$$")]
    [InlineData("-1, 2", "SELECT pg_try_advisory_lock_shared(-1, 2)", "SELECT pg_advisory_unlock_shared(-1, 2)")]
    public async Task A_lock_ends_with_the_real_commit(string key, params string[] statements)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        foreach (string database in (string[])["orders", "stock"])
        {
            await transaction.InsertAsync(database, Id);
            using RawDriver driver = await RawDriver.OpenAsync(transaction, database);
            foreach (string sql in statements)
            {
                Assert.DoesNotContain("E:", await driver.QueryAsync(sql), StringComparison.Ordinal);
            }

            Assert.False(await IsFreeAsync(database, key));
        }

        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        await Until.TrueAsync(
            async () => await IsFreeAsync("orders", key) && await IsFreeAsync("stock", key), "both locks are free");
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("SELECT pg_advisory_xact_lock(-7)")]
    [InlineData($"{Lock}; {Unlock}")]
    public async Task A_lock_outlasts_the_late_commit_of_another_database(string sql)
    {
        using TcpProxy gate = new(Servers.Second.Port);
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "late", Servers.Setting("orders"), Servers.Setting("stock", $"Port={gate.Port};SSL Mode=Disable"));
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        using (RawDriver driver = await RawDriver.OpenAsync(transaction, "orders"))
        {
            await driver.QueryAsync(sql);
        }

        await transaction.InsertAsync("stock", Id);
        Task isLate = gate.SwallowAsync("COMMIT PREPARED"), commit = transaction.SendAsync("commit");
        await isLate.WaitAsync(Wait.Limit);

        Assert.False(await IsFreeAsync("orders", "-7"));
        gate.Open();
        gate.Disconnect();
        await commit;
        await Until.TrueAsync(
            async () => await IsFreeAsync("orders", "-7") && await Servers.IdsAsync("stock", Id) is [_],
            "the transaction has ended");
    }

    [Fact]
    public async Task A_lock_whose_unlock_has_failed_ends_with_the_rollback()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
        await driver.SendAsync([.. Extended("BEGIN"), .. Extended(Lock), .. Extended("SELECT 1/0"), .. Sync]);
        Assert.Equal("E:25P02", await driver.ValueAsync(Unlock));

        Assert.Equal("failed", (await transaction.SendAsync("rollback")).State);
        Assert.True(await IsFreeAsync("orders", "-7"));
    }

    [Fact]
    public async Task A_lock_keeps_two_connections_of_one_transaction_apart()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver first = await RawDriver.OpenAsync(transaction, "orders");
        using RawDriver second = await RawDriver.OpenAsync(transaction, "orders");
        await first.QueryAsync(Lock);

        Task<string> waiting = second.QueryAsync($"{Lock}; DELETE FROM ledger WHERE id = '{Id}'");
        await first.QueryAsync("SELECT pg_sleep(0.2)");
        await first.QueryAsync($"INSERT INTO ledger VALUES ('{Id}')");
        await first.QueryAsync(Unlock);

        Assert.EndsWith("C:DELETE 1 Z:I", await waiting, StringComparison.Ordinal);
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
    }

    [Theory]
    [InlineData("pg_advisory_lock(-7)", "pg_advisory_xact_lock(-7)", true)]
    [InlineData("pg_advisory_lock(hashtext('a'))", "pg_try_advisory_lock(hashtext($1)) AS taken", true)]
    [InlineData("pg_advisory_lock_shared(-1, 1)", "pg_catalog.pg_advisory_lock(-1, length($1))", true)]
    [InlineData("pg_advisory_lock(hashtext('b'))", "pg_advisory_xact_lock(hashtext($1))", false)]
    [InlineData("pg_advisory_lock_shared(-8)", "pg_advisory_xact_lock_shared(-8)", false)]
    public async Task A_lock_of_the_connections_own_session_is_refused_at_once(string held, string asked, bool meets)
    {
        using RawDriver driver =
            await RawDriver.OpenAsync(Shop.PostgreSqlPort, Startup("user\0ccr\0database\0orders\0"));
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await driver.QueryAsync($"SELECT {held}");
        await driver.QueryAsync($"SET ccr_transaction = '{transaction.Reply.Token}'");

        string response = await driver.SendAsync(asked.Contains('$', StringComparison.Ordinal)
            ? [.. SessionScript.Call($"SELECT {asked}", "a"), .. Sync]
            : Query($"SELECT {asked}"));

        Assert.EndsWith(meets ? "E:0A000 Z:I" : "C:SELECT 1 Z:I", response, StringComparison.Ordinal);
        ControlReply reply = await transaction.SendAsync("commit");
        Assert.Contains(meets ? "before it joined" : "committed", reply.Error ?? reply.State, StringComparison.Ordinal);
    }

    private async Task<bool> IsFreeAsync(string database, string key) => "true" == await Servers.ServerOf(database)
        .ScalarAsync($"SELECT pg_try_advisory_xact_lock({key})::text", database);
}
