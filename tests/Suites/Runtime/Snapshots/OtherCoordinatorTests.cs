using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <summary>Snapshots beside programs whose decisions a pause may not stop.</summary>
public sealed class OtherCoordinatorTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Decisions_in_a_directory_or_in_SQLite_are_a_reason_to_refuse()
    {
        Db[] databases = await DatabasesAsync();
        await using (CcrRuntime inDirectory = await StartAsync(databases))
        {
            Assert.Contains("The log is in a directory", await RefusalAsync(inDirectory, databases, false));
        }

        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            DefaultsOf(databases), builder => builder.AddSqlite("cache", $"Data Source={Folder}/cache.db")));

        Assert.Contains("cache is a one-phase SQLite database", await RefusalAsync(ccr, databases, false));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_replica_with_a_database_that_the_reader_lacks_is_a_reason_to_refuse()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        Db added = await DatabaseAsync("returns");
        await using Worker newer = await StartProcessAsync(DefaultsOf([.. databases, added]));
        await GoesOnAsync(newer, 0, added, databases[0]);

        Assert.Contains("shop-r2 also uses the database returns", await RefusalAsync(ccr, databases, false));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Another_application_is_paused_too_if_its_log_is_in_one_of_the_databases()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await using Worker other = await StartProcessAsync(
            [.. DefaultsOf(databases), "Ccr:Application=billing", InLog, "Ccr:LogDatabase=stock"], "load");
        await new Ledger(databases[0], databases[1]).StartAsync(other);
        HashSet<string> seen = [];

        await Until.TrueAsync(async () => seen.Add(await ReadAsync(ccr, databases)) && seen.Count == 25, "25 states");

        Assert.DoesNotContain("0 0", seen);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Another_application_with_a_log_of_its_own_is_a_reason_to_refuse_also_between_its_commits()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await using Worker other = await StartProcessAsync(
            [$"Ccr:LogFolder={Folder}", InLog, .. databases.SelectMany(one => one.Settings)],
            failpoint: BeforeDecision, pauses: true);
        other.Write(1, databases);
        await PreparedAsync(databases);
        await Until.TrueAsync(() => other.IsPaused, "it is paused");

        Assert.Contains("Another program commits transactions over", await RefusalAsync(ccr, databases, false));
        await other.SignalAsync("CONT");
        await RecoveredAsync(databases);

        Assert.Contains("is in none of the reader's databases", await RefusalAsync(ccr, databases, false));
        Assert.Equal("1 1", await ReadAsync(ccr, databases[..1]));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("directory", false, false)]
    [InlineData("database", true, true)]
    public async Task A_transaction_that_begins_and_ends_between_two_scans_voids_the_snapshot(
        string log, bool isFirstMariaDb, bool isSecondMariaDb)
    {
        Db[] databases = await DatabasesAsync(isFirstMariaDb, isSecondMariaDb);
        CcrRuntime ccr = await StartShopAsync(databases);
        Db[] ofOther = [.. databases.Select(one => log == "named sessions" ? With(one, "Application Name=x") : one)];
        await using Worker other = await StartProcessAsync(log == "directory"
            ? [$"Ccr:LogFolder={Folder}", InLog, .. databases.SelectMany(one => one.Settings)]
            : [.. SettingsOf([await DatabaseAsync("billing"), .. ofOther]), InLog, "Ccr:Application=billing"]);
        await GoesOnAsync(other, 0, databases);

        // MariaDB shows no tags, so the other application leaves no sign there.
        Exception? error = await Record.ExceptionAsync(() => PauseAsync(
            ccr, () => GoesOnAsync(other, 1, databases), needsQuiet: isFirstMariaDb && isSecondMariaDb));

        Assert.True(Assert.IsType<CcrRefusedException>(error).IsTransient);
        Assert.Contains("may have committed a transaction over orders and stock", error.Message);
        Assert.Equal("1 1", await ReadAsync(ccr, databases));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("database", false, false)]
    [InlineData("named sessions", false, false)]
    [InlineData("directory", false, true)]
    [InlineData("database", true, false)]
    public Task It_also_does_in_the_other_setups(string log, bool isFirstMariaDb, bool isSecondMariaDb) =>
        A_transaction_that_begins_and_ends_between_two_scans_voids_the_snapshot(log, isFirstMariaDb, isSecondMariaDb);

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_application_s_transactions_over_one_database_do_not_void_it(bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isMariaDb, isMariaDb);
        CcrRuntime ccr = await StartShopAsync(databases);
        Task WriteAsync(int row) => Task.WhenAll(databases.Select(async one =>
        {
            await SellAsync(ccr, isAssisted: false, row, [one]);
            await (isMariaDb || one == databases[0]
                ? one.AskAsync($"INSERT INTO t VALUES ({row + 1})")
                : SellAsync(ccr, isAssisted: false, row + 1, [one]));
        }));
        await WriteAsync(1);

        await PauseAsync(ccr, () => WriteAsync(3), needsQuiet: true);

        Assert.Equal("4 10", await ReadAsync(ccr, databases));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_coordinator_without_a_sign_voids_it_if_quiet_databases_are_required()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        async Task CommitAsync()
        {
            await Task.WhenAll(databases.Select(
                one => one.AskAsync($"BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION '{Folder}/{one.Name}'")));
            await Task.WhenAll(databases.Select(one => one.AskAsync($"COMMIT PREPARED '{Folder}/{one.Name}'")));
        }

        await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(ccr, CommitAsync, needsQuiet: true));

        Assert.Equal("1 1", await ReadAsync(ccr, databases));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Another_application_voids_it_although_it_shares_the_sessions_of_a_pooler()
    {
        await using PgBouncer bouncer = await PgBouncer.StartAsync(PostgreSql, sessions: 12);
        using TcpProxy gate = new(bouncer.Port);
        Db[] databases =
            [.. (await DatabasesAsync()).Select(one => With(one, "No Reset On Close=true") with { Gate = gate })];
        CcrRuntime ccr = await StartShopAsync(databases);
        await using Worker other = await StartProcessAsync(
            [$"Ccr:LogFolder={Folder}", InLog, .. databases.SelectMany(one => one.Settings)]);
        await GoesOnAsync(other, 0, databases);

        await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(ccr, async () =>
        {
            await GoesOnAsync(other, 1, databases);
            await Task.WhenAll(databases.Select(one => SellAsync(ccr, isAssisted: false, 0, [one])));
        }));

        Assert.Equal("1 1", await ReadAsync(ccr, databases));
        await StopReplicasAsync();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_commits_of_a_replica_count_as_unknown_unless_its_slot_lists_its_one_phase_databases()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases), other = await StartShopAsync(databases);
        Task SellEachAsync() => Task.WhenAll(databases.Select(one => SellAsync(other, isAssisted: false, 0, [one])));
        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => PauseAsync(ccr, SellEachAsync)) is null, "it is trusted");

        await databases[0].AskAsync("UPDATE ccr.slots SET state = ''"); // as release 0.3.0 writes it

        await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(ccr, SellEachAsync));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_burst_of_a_plain_program_s_writes_to_both_databases_only_delays_it()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        Task reading = Task.Run(async () =>
        {
            for (int read = 0; read < 3; read++)
            {
                Assert.Equal("0 0", await ReadAsync(ccr, databases, new() { RequireQuietDatabases = true }));
            }
        });

        // Beside writes that never end, the snapshot may be refused.
        for (int round = 0; round < 100 && !reading.IsCompleted; round++)
        {
            await Task.WhenAll(databases.Select(one => one.AskAsync("INSERT INTO t VALUES (0)")));
        }

        await reading;
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("billing")]
    [InlineData(null)]
    public async Task With_a_binary_log_MariaDB_tells_another_program_from_the_application(string? user)
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync("log-bin=binlog", "sync-binlog=1");
        using TcpProxy gate = new(server.Port);
        await server.ExecuteAsync("CREATE USER billing; GRANT ALL ON *.* TO billing");
        Db[] databases = [await CreateAsync("orders"), await CreateAsync("stock")];
        CcrRuntime ccr = await StartShopAsync(databases);
        await using Worker other = await StartProcessAsync(
            [$"Ccr:LogFolder={Folder}", .. databases.SelectMany(db => (db with { User = user ?? db.User }).Settings)]);
        await GoesOnAsync(other, 0, databases);
        Task SellEachAsync() => Task.WhenAll(databases.Select(one => SellAsync(ccr, isAssisted: false, 0, [one])));

        await Assert.ThrowsAsync<CcrRefusedException>(
            () => PauseAsync(ccr, () => GoesOnAsync(other, 1, databases), needsQuiet: true));
        await other.KillAsync();

        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => PauseAsync(ccr, SellEachAsync, needsQuiet: true)) is null,
            "it is trusted");
        await StopReplicasAsync();

        async Task<Db> CreateAsync(string name)
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}; CREATE TABLE {name}.t (id int)");
            return new Db(name, true, name, gate, sql => server.ScalarAsync(sql, name));
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_replica_with_SQLite_is_a_reason_to_refuse_although_the_reader_has_none()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        CcrRuntime other = CcrOf(await StartReplicaAsync(
            DefaultsOf(databases), builder => builder.AddSqlite("cache", $"Data Source={Folder}/cache.db")));
        await SellAsync(other, isAssisted: false, 1, databases);

        Assert.Contains("shop-r2 also uses the one-phase database cache", await RefusalAsync(ccr, databases, false));
        Assert.Equal("1 1", await ReadAsync(ccr, databases[..1]));
    }
}
