using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Messaging;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>ccrctl backup and after-restore, with dumps.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "MariaDB")] // The pg_dump on the PATH is too old for the repeated run.
public sealed class BackupTests(Servers servers, ITestOutputHelper output) : BackupTest(servers, output)
{
    [Theory]
    [InlineData("--production", "first second")]
    [InlineData("--copy", "second")]
    public async Task A_restored_application_is_healthy_and_only_production_sends_the_messages(string kind, string sent)
    {
        Db[] databases = await DatabasesAsync();
        Sender sender = new() { IsDown = true };
        CcrRuntime ccr = await StartShopAsync(databases, setup: builder => builder.AddOutbox("stock", sender));
        await SellAndSendAsync(ccr, 1, "first");
        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await StopReplicasAsync();
        Db[] restored = await RestoreAsync(Backup, "orders", "stock");

        Assert.Matches("start one.*first run 'ccrctl after-restore", await CcrctlAsync(3, restored, "check"));
        Assert.Contains("The application can start", await CcrctlAsync(0, restored, "after-restore", Backup, kind));

        sender.IsDown = false;
        ccr = await StartShopAsync(restored, setup: builder => builder.AddOutbox("stock", sender));
        await SellAndSendAsync(ccr, 2, "second");
        await Until.TrueAsync(() => sender.Sent.Contains("second"), "the new message is sent");
        Assert.Equal(sent, string.Join(' ', sender.Sent));
        Assert.Equal(("2 3", "Healthy"), (await AssertWholeAsync(restored), await HealthAsync(LastReplica)));
    }

    [Fact]
    public async Task A_server_without_the_WAL_functions_has_dumps_and_no_restore_points()
    {
        Db[] databases = await DatabasesAsync();
        await Task.WhenAll(
            databases.Select(one => one.AskAsync(HostedPostgreSql.Failing(HostedPostgreSql.AuroraState))));
        await SellAsync(await StartShopAsync(databases), isAssisted: false, 1, databases);

        string refusal = await CcrctlAsync(ExitCodes.Refused, databases, "backup", Backup, "--restore-point");
        await CcrctlAsync(ExitCodes.Done, databases, "check");
        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);

        Assert.Contains("without --restore-point", refusal);
        Assert.DoesNotContain("Commits were paused", refusal);
    }

    [Fact]
    public async Task A_second_application_in_the_backup_is_healthy_after_the_restore()
    {
        Db[] own = await DatabasesAsync(), billing = [await DatabaseAsync("accounts")];
        await StartShopAsync(own);
        await StartShopAsync(billing, ["Ccr:Application=billing"]);
        await CcrctlAsync(ExitCodes.Done, [.. own, .. billing], "backup", Backup, "--with", "accounts");
        await StopReplicasAsync();
        Db[] restored = await RestoreAsync(Backup, "orders", "stock", "accounts");

        await CcrctlAsync(ExitCodes.Done, restored, "after-restore", Backup, "--production");

        Assert.Equal("0", await restored[2].AskAsync("SELECT count(*) FROM ccr.slots"));
        await StartShopAsync(restored[2..], ["Ccr:Application=billing"]);
        Assert.Equal("Healthy", await HealthAsync(LastReplica));
    }

    [Fact]
    public async Task After_restore_changes_nothing_unless_every_database_is_from_that_backup()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await WarmUpAsync(ccr, databases[1], databases[0]);
        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await WarmUpAsync(ccr, databases[1], databases[0]);
        await CcrctlAsync(ExitCodes.Done, databases, "backup", $"{Backup}2");
        Db[] restored = await RestoreAsync(Backup, "orders", "stock");
        Db[] later = await RestoreAsync($"{Backup}2", "stock");
        Task<string> RefusalAsync(params Db[] given) => CcrctlAsync(1, given, "after-restore", Backup, "--copy");

        Assert.Contains("either --production", await CcrctlAsync(ExitCodes.Usage, restored, "after-restore", Backup));
        Assert.Contains("orders is the database that was dumped", await RefusalAsync(databases));
        Assert.Contains("stock is the database that was dumped", await RefusalAsync(restored[0], databases[1]));
        Assert.Contains("tables in stock differ", await RefusalAsync(restored[0], later[0]));
        Assert.Contains("ConnectionStrings__stock", await RefusalAsync(restored[0]));

        Assert.Equal("1", await restored[0].AskAsync("SELECT count(*) FROM ccr.slots"));
        await CcrctlAsync(ExitCodes.Done, restored, "after-restore", Backup, "--copy");
        Assert.Contains("this command has already run", await RefusalAsync(restored));
    }

    [Fact]
    public async Task A_backup_overwrites_nothing_and_leaves_nothing_after_a_failure()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        string user = $"backup_{databases[0].Own}";
        await databases[0].AskAsync($"CREATE ROLE {user} LOGIN; CREATE TABLE public.secret (); "
            + $"GRANT USAGE ON SCHEMA ccr TO {user}; GRANT ALL ON ALL TABLES IN SCHEMA ccr TO {user}");
        Db[] limited = [databases[0] with { User = user }, databases[1]];

        Assert.Contains("permission denied for table secret", await CcrctlAsync(1, limited, "backup", Backup));
        Assert.Contains(
            "GRANT EXECUTE ON FUNCTION", await CcrctlAsync(1, limited, "backup", Backup, "--restore-point"));
        Assert.Empty(Directory.GetFileSystemEntries(Backup));
        Assert.Contains("not a complete backup", await CcrctlAsync(1, databases, "after-restore", Backup, "--copy"));

        string manifest = await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup, "--json");
        Assert.Contains("is not empty", await CcrctlAsync(ExitCodes.Refused, databases, "backup", Backup));
        Assert.Equal(
            ["manifest.json", "orders.dump", "stock.dump"],
            Directory.GetFiles(Backup).Select(Path.GetFileName).Order());
        Assert.Equal(manifest, await File.ReadAllTextAsync(Path.Combine(Backup, "manifest.json")));
        Assert.Equal(2, (int)JsonNode.Parse(manifest)!["format"]!);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_role_of_the_setup_script_can_back_up_and_use_the_restore(bool restoresItself)
    {
        Db[] databases = await DatabasesAsync();
        string user = $"shop_{databases[0].Own}";
        await databases[0].AskAsync($"CREATE ROLE {user} LOGIN");
        foreach (Db one in databases)
        {
            await one.AskAsync($"GRANT ALL ON t TO {user}");
            await SetupScript.RunAsync(one, user, "--messages");
        }

        Db[] limited = [.. databases.Select(one => one with { User = user })];
        await SellAsync(await StartShopAsync(limited), isAssisted: false, 1, limited);
        await CcrctlAsync(ExitCodes.Done, limited, "backup", Backup);

        await StopReplicasAsync();
        string[] names = ["orders", "stock"];
        Db[] restored = await (restoresItself ? RestoreAsync(Backup, names, user) : RestoreAsync(Backup, names));
        limited = [.. restored.Select(one => one with { User = user })];
        Assert.Contains("can start", await CcrctlAsync(0, limited, "after-restore", Backup, "--production"));

        await SellAsync(await StartShopAsync(limited), isAssisted: false, 2, limited);
        Assert.Equal(("2 3", "Healthy"), (await AssertWholeAsync(restored), await HealthAsync(LastReplica)));
        string mayCreate = await restored[0].AskAsync($"SELECT has_schema_privilege('{user}', 'ccr', 'CREATE')::text");
        Assert.Equal(restoresItself, bool.Parse(mayCreate));
    }

    [Fact]
    public async Task A_database_is_left_out_or_added_only_on_request()
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: true);
        await StartShopAsync(databases);
        Db[] all = [.. databases, await DatabaseAsync("north")];

        Assert.Contains("ConnectionStrings__stock", await CcrctlAsync(1, databases[..1], "backup", Backup));
        Assert.Contains("add --without stock", await CcrctlAsync(1, databases, "backup", Backup));
        Assert.Contains("no database 'stok'", await CcrctlAsync(2, databases, "backup", Backup, "--without", "stok"));
        JsonNode manifest = JsonNode.Parse(
            await CcrctlAsync(0, all, "backup", Backup, "--without", "stock", "--with", "north", "--json"))!;

        Assert.Equal(["north", "orders"], manifest["databases"]!.AsArray().Select(one => $"{one!["name"]}"));
        Assert.Equal(["stock"], manifest["leftOut"]!.AsArray().Select(one => $"{one}"));
    }

    [Fact]
    public async Task An_application_with_SQLite_is_backed_up_only_without_it_and_while_it_is_stopped()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            DefaultsOf(databases), builder => builder.AddSqlite("cache", $"Data Source={Folder}/cache.db")));
        await SellAsync(ccr, isAssisted: false, 1, databases);
        string[] without = ["backup", Backup, "--without", "cache", "--json"];

        Assert.Contains("uses the one-phase database cache", await CcrctlAsync(1, databases, without));
        await StopReplicasAsync();
        Assert.Contains("add --without cache", await CcrctlAsync(1, databases, "backup", Backup));
        JsonNode manifest = JsonNode.Parse(await CcrctlAsync(ExitCodes.Done, databases, without))!;

        Assert.Equal(["cache"], manifest["leftOut"]!.AsArray().Select(one => $"{one}"));
    }

    [Fact]
    public async Task A_wrong_database_is_noticed_although_it_has_no_table_of_Ccr()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        await StopReplicasAsync();
        Db other = await DatabaseAsync("stock"), again = databases[0] with { Name = "stock" };
        await other.AskAsync("DROP TABLE t");

        Assert.Contains("last used as stock", await CcrctlAsync(1, [databases[0], other], "backup", Backup));
        Assert.Contains("last used as stock", await CcrctlAsync(1, [databases[0], again], "backup", Backup));
        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        Db[] restored = await RestoreAsync(Backup, "orders", "stock");

        string[] command = ["after-restore", Backup, "--copy"];
        Assert.Contains("tables in stock differ", await CcrctlAsync(1, [restored[0], other], command));
        Assert.Contains("Verified: stock", await CcrctlAsync(ExitCodes.Done, restored, command));
    }

    [Fact]
    public async Task A_reader_on_a_copy_that_was_not_prepared_names_the_copied_slot()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        await CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await StopReplicasAsync();
        Db[] restored = await RestoreAsync(Backup, "orders", "stock");

        CcrRuntime ccr = CcrOf(await StartReplicaAsync(DefaultsOf(restored)));

        Assert.Contains("shop-r1 has another database under the name", await RefusalAsync(ccr, restored, false));
    }

    /// <summary>The relay deletes a message in a transaction that lasts while it is sent.</summary>
    [Fact]
    public async Task A_backup_waits_for_a_change_of_a_second_outbox()
    {
        Db[] databases = await DatabasesAsync();
        await SetupScript.RunAsync(databases[0], "ccr", "--messages");
        await StartShopAsync(databases, setup: builder => builder.AddOutbox("stock", new Sender()));
        await using NpgsqlConnection busier = new($"{databases[0].Text};Pooling=false");
        await busier.OpenAsync();
        await busier.ExecuteAsync("INSERT INTO ccr.outbox_servers VALUES ('other', '', 0)");
        await busier.ExecuteAsync("BEGIN; DELETE FROM ccr.outbox");
        await using NpgsqlConnection relay = new($"{databases[1].Text};Pooling=false");
        await relay.OpenAsync();
        await relay.ExecuteAsync("BEGIN; DELETE FROM ccr.outbox");

        Task backup = CcrctlAsync(ExitCodes.Done, databases, "backup", Backup);
        await Until.TrueAsync(
            async () => await databases[1].AskAsync(
                "SELECT mode FROM pg_locks WHERE NOT granted AND relation = 'ccr.outbox'::regclass") == "ShareLock",
            "the backup waits for the outbox");

        Assert.False(backup.IsCompleted);
        await relay.ExecuteAsync("COMMIT");
        await backup;
    }

    private static Task SellAndSendAsync(CcrRuntime ccr, int row, string id) => ccr.RunAsync(async cancel =>
    {
        await InsertAsync(await ccr.OpenAsync("orders", cancel), row);
        await InsertAsync(await ccr.OpenAsync("stock", cancel), row);
        await ccr.Outbox.SendAsync(new OutboxMessage("sold", new byte[1]) { Id = id, Key = "all" }, cancel);
    });

    private sealed class Sender : IMessageSender
    {
        public bool IsDown { get; set; }

        public ConcurrentQueue<string> Sent { get; } = [];

        public Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
        {
            if (IsDown)
            {
                throw new IOException("The broker is down.");
            }

            messages.ToList().ForEach(message => Sent.Enqueue(message.Id));
            return Task.FromResult<IReadOnlyList<RejectedMessage>>([]);
        }
    }
}
