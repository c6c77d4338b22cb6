using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Messaging;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>ccrctl backup beside jobs, slow transactions, limits and other backups.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "MariaDB")] // The pg_dump on the PATH is too old for the repeated run.
public sealed class BusyBackupTests(Servers servers, ITestOutputHelper output) : BackupTest(servers, output)
{
    private const string Dumping = "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'pg_dump %'";

    /// <summary>A tenant's database usually has no such table. The backup's ID is then the name of a schema.</summary>
    private const string DropDecisions = "DROP TABLE ccr.decisions";

    [Theory]
    [InlineData("TRUNCATE t; INSERT INTO t VALUES (1)")]
    [InlineData("ALTER TABLE t RENAME TO old; CREATE TABLE t AS SELECT * FROM old")]
    public async Task A_table_that_is_reloaded_before_its_dump_has_locked_it_keeps_its_rows(string reload)
    {
        Db[] databases = await DatabasesAsync();
        await SellAsync(await StartShopAsync(databases), isAssisted: false, 1, databases);

        // pg_dump locks the older table first, and waits for it.
        await databases[1].AskAsync("ALTER TABLE t RENAME TO first; CREATE TABLE t AS SELECT * FROM first");
        await using NpgsqlConnection job = await OpenAsync(databases[1], "BEGIN; LOCK TABLE first");
        Task backup = CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await Until.TrueAsync(
            async () => await databases[1].AskAsync($"{Dumping} AND wait_event = 'relation'") == "1", "the dump waits");
        await job.ExecuteAsync($"{reload}; COMMIT");
        await backup;

        Assert.Equal("1 1", await AssertWholeAsync(await RestoreAsync(Backup, "orders", "stock")));
    }

    [Fact]
    public async Task It_needs_about_one_connection_for_each_tenant_and_counts_them_first()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        await StopReplicasAsync();
        string user = $"backup_{databases[0].Own}";
        await databases[0].AskAsync($"CREATE ROLE {user} LOGIN CONNECTION LIMIT 8 IN ROLE ccr");
        List<Db> all = [.. databases];
        for (int tenant = 1; tenant <= 10; tenant++)
        {
            all.Add(await DatabaseAsync($"t{tenant}"));
        }

        Db[] limited = [.. all.Select(one => one with { User = user })];
        string[] command = ["backup", Backup, .. all.Skip(2).SelectMany(one => (string[])["--with", one.Name])];

        Assert.Contains("It needs 15 connections", await CcrctlAsync(ExitCodes.Refused, limited, command));
        await databases[0].AskAsync($"ALTER ROLE {user} CONNECTION LIMIT 20");
        await CcrctlAsync(ExitCodes.Done, limited, command);

        Assert.Equal(13, Directory.GetFiles(Backup).Length);
    }

    [Fact]
    public async Task It_outlasts_the_timeouts_of_the_server_and_of_a_proxy()
    {
        Db[] databases = await DatabasesAsync();
        await SellAsync(await StartShopAsync(databases), isAssisted: false, 1, databases);
        await using NpgsqlConnection job = await OpenAsync(databases[1], "BEGIN; LOCK TABLE t");
        foreach (string timeout in (string[])["idle_in_transaction_session", "idle_session", "statement"])
        {
            await databases[1].AskAsync($"ALTER DATABASE {databases[1].Own} SET {timeout}_timeout = '2s'");
        }

        Task backup = CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await Until.TrueAsync(
            async () => await databases[0].AskAsync($"{Dumping} AND query_start < now() - interval '4 s'") == "1",
            "the dump has waited");

        // A proxy ends the sessions that are silent.
        await databases[0].AskAsync("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
            + "WHERE application_name = 'ccrctl' AND state_change < now() - interval '3 s'");
        await job.ExecuteAsync("ROLLBACK");
        await backup;

        Assert.Equal("1 1", await AssertWholeAsync(await RestoreAsync(Backup, "orders", "stock")));
    }

    [Fact]
    public async Task It_takes_the_outbox_first_and_does_not_wait_for_a_transaction_with_a_message()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases, setup: builder => builder.AddOutbox("stock", new NoBroker()));
        await ccr.RunAsync(cancel => ccr.Outbox.SendAsync(new OutboxMessage("sold", new byte[1]), cancel).AsTask());
        await using NpgsqlConnection slow =
            await OpenAsync(databases[1], "BEGIN; LOCK ccr.outbox IN ROW EXCLUSIVE MODE");
        Task held = databases[1].Gate.SwallowAsync("pg_export_snapshot");

        // The other database must have no snapshot while that of the outbox is late.
        Task backup = CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await held;
        string early = await databases[0].AskAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_catalog.pg_export_snapshot%'");
        databases[1].Gate.Open();
        await backup;

        Assert.Equal("0", early);
        Assert.Equal("1", await (await RestoreAsync(Backup, "stock"))[0].AskAsync("SELECT count(*) FROM ccr.outbox"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_backups_at_once_both_restore_and_their_dumps_cannot_be_mixed(bool hasDecisions)
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await (hasDecisions ? WarmUpAsync(ccr, databases[1], databases[0]) : Task.CompletedTask);
        await StopReplicasAsync();
        await (hasDecisions ? Task.CompletedTask : databases[1].AskAsync(DropDecisions));
        string[] backups = [Backup, $"{Backup}2"];

        await Task.WhenAll(backups.Select(one => CcrctlAsync(ExitCodes.Done, databases, "backup", one)));

        Db[][] restored =
            [await RestoreAsync(backups[0], "orders", "stock"), await RestoreAsync(backups[1], "orders", "stock")];
        Db[] mixed = [restored[0][0], restored[1][1]];
        Assert.Contains("Nothing was changed", await CcrctlAsync(1, mixed, "after-restore", Backup, "--copy"));
        foreach ((string backup, Db[] copy) in backups.Zip(restored))
        {
            Assert.Contains("Verified: stock", await CcrctlAsync(0, copy, "after-restore", backup, "--copy"));
        }

        const string Left = "SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'ccr_backup%'";
        Assert.Equal(["0", "0"], [await databases[1].AskAsync(Left), await restored[0][1].AskAsync(Left)]);
    }

    [Fact]
    public async Task A_role_that_cannot_write_makes_a_backup_that_is_not_verified()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        await StopReplicasAsync();
        await databases[1].AskAsync(DropDecisions);
        string user = $"reader_{databases[0].Own}";
        await databases[0].AskAsync($"CREATE ROLE {user} LOGIN IN ROLE pg_read_all_data");
        await CcrctlAsync(ExitCodes.Done, databases, "backup", $"{Backup}2");
        await CcrctlAsync(ExitCodes.Done, [databases[0], databases[1] with { User = user }], "backup", Backup);
        Db[] restored = await RestoreAsync(Backup, "orders", "stock");
        Db[] mixed = [(await RestoreAsync($"{Backup}2", "orders"))[0], restored[1]];

        Assert.Contains("stock lacks the ID", await CcrctlAsync(1, mixed, "after-restore", $"{Backup}2", "--copy"));
        JsonNode report = JsonNode.Parse(await CcrctlAsync(0, restored, "after-restore", Backup, "--copy", "--json"))!;

        Assert.Equal(("orders", "stock"), ($"{report["verified"]![0]}", $"{report["notVerified"]![0]}"));
    }

    [Fact]
    public async Task An_unfinished_branch_is_named_and_fails_only_a_backup_of_several_databases()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        await StopReplicasAsync();
        string branch = $"{Guid.NewGuid()}/1";
        await databases[0].AskAsync($"BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION '{branch}'");

        string refused = await CcrctlAsync(ExitCodes.Refused, databases, "backup", Backup);
        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup, "--without", "stock");

        await databases[0].AskAsync($"ROLLBACK PREPARED '{branch}'");
        Assert.Contains(branch, refused);
        Assert.Contains($"orders has the prepared branch {branch}, whose outcome is not known", LastErrors);
        Assert.Equal("0 0", await AssertWholeAsync(await RestoreAsync(Backup, "orders")));
    }

    private static async Task<NpgsqlConnection> OpenAsync(Db database, string statements)
    {
        NpgsqlConnection connection = new($"{database.Text};Pooling=false");
        await connection.OpenAsync();
        await connection.ExecuteAsync(statements);
        return connection;
    }

    private sealed class NoBroker : IMessageSender
    {
        public Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken) =>
            throw new IOException("The broker is down.");
    }
}
