using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>Snapshots beside the application "job", whose log is in a database that they do not read.</summary>
public sealed class ProcessMarkTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    private const string Marks = "concat(action, '') LIKE '6363721%'";

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false, false)]
    public async Task An_application_is_noticed_whatever_its_sessions_are_called(bool isMariaDb, bool isAssisted)
    {
        Db[] databases = await DatabasesAsync(isMariaDb, isMariaDb);
        (CcrRuntime job, Db[] ofJob) = await StartJobAsync(databases, isAssisted);
        CcrRuntime ccr = await StartShopLaterAsync(databases);

        await AssertNoticedAsync(ccr, () => SellAsync(job, isAssisted, 1, ofJob));

        Assert.Equal("1 1", await ReadAsync(ccr, databases));
    }

    [Theory]
    [Trait("Category", "Long")]
    [Trait("Servers", "All")]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public Task It_also_is_in_MariaDB_and_in_assisted_mode(bool isMariaDb, bool isAssisted) =>
        An_application_is_noticed_whatever_its_sessions_are_called(isMariaDb, isAssisted);

    [Fact]
    public async Task A_mark_does_not_change_where_the_application_creates_its_tables()
    {
        Db[] databases = await DatabasesAsync();
        await using CcrRuntime ccr = await StartAsync(databases);

        await SellAsync(ccr, isAssisted: false, 1, databases);

        Assert.Equal("public", await databases[1].AskAsync("SELECT current_schema()::text"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task It_also_is_behind_a_pooler()
    {
        await using PgBouncer bouncer = await PgBouncer.StartAsync(PostgreSql, sessions: 12);
        using TcpProxy gate = new(bouncer.Port);
        Db[] databases = await DatabasesAsync();
        (CcrRuntime job, Db[] ofJob) = await StartJobAsync([.. databases.Select(one => one with { Gate = gate })]);
        CcrRuntime ccr = await StartShopAsync(databases);

        await AssertNoticedAsync(ccr, () => SellAsync(job, isAssisted: false, 1, ofJob));

        await StopReplicasAsync();
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_grants_of_the_setup_script_are_enough_for_a_mark(bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isMariaDb, isMariaDb);
        string user = databases[0].Own;
        await databases[0].AskAsync(isMariaDb ? $"CREATE USER {user}" : $"CREATE ROLE {user} LOGIN");
        foreach (Db one in databases)
        {
            await one.AskAsync($"GRANT INSERT ON t TO {user}");
            await SetupScript.RunAsync(one, user);
        }

        (CcrRuntime job, Db[] ofJob) = await StartJobAsync([.. databases.Select(one => one with { User = user })]);
        CcrRuntime ccr = await StartShopLaterAsync(databases);

        await AssertNoticedAsync(ccr, () => SellAsync(job, isAssisted: false, 1, ofJob));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_mark_in_one_database_is_enough_if_the_application_can_keep_none_in_the_other()
    {
        Db[] databases = await DatabasesAsync();
        await SetupScript.RunAsync(databases[0], "ccr");
        (CcrRuntime job, Db[] ofJob) = await StartJobAsync(databases, settings: InLog);
        Assert.False(await databases[1].HasDecisionTableAsync());
        CcrRuntime ccr = await StartShopLaterAsync(databases);

        // The job's log decides, so its recovery has sessions in both databases. The mark is named before them.
        await AssertNoticedAsync(ccr, () => SellAsync(job, isAssisted: false, 1, ofJob));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task An_application_is_noticed_in_the_databases_of_the_reader_s_tenants()
    {
        Db[] tenants = [await DatabaseAsync("north"), await DatabaseAsync("south")];
        (CcrRuntime job, Db[] ofJob) = await StartJobAsync(tenants);
        CcrRuntime ccr = await StartShopAsync(
            await DatabasesAsync(),
            setup: builder => builder.AddPostgreSqlTenants(
                (name, _) => Task.FromResult(Array.Find(tenants, one => one.Name == name)?.Text)));
        await ReadAsync(ccr, tenants);
        DatabaseDefinition[] read = await Task.WhenAll(
            tenants.Select(async one => (await ccr.Setup.Recovery.Tenants!.FindAsync(one.Name, default))!.Definition));

        Exception refused = await Assert.ThrowsAsync<CcrRefusedException>(() => QueueOf(ccr).TakeAsync(
            new(read) { Take = () => SellAsync(job, isAssisted: false, 1, ofJob) }, default));

        Assert.Contains("has the mark of another Ccr application", refused.Message);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_application_that_shares_one_database_does_not_stop_a_snapshot(bool hasSecondDatabase)
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        Db own = await DatabaseAsync("billing");
        CcrRuntime job = CcrOf(await StartReplicaAsync([.. SettingsOf(own, databases[1]), "Ccr:Application=job"]));
        Db[] written = hasSecondDatabase ? [own, databases[1]] : [databases[1]];
        await SellAsync(job, isAssisted: false, 0, hasSecondDatabase ? [databases[1], own] : written);
        await SellAsync(job, isAssisted: false, 0, written);

        Assert.Null(await Record.ExceptionAsync(() => PauseAsync(
            ccr, () => Task.WhenAll(SellAsync(job, isAssisted: false, 0, written), InsertLocallyAsync(databases)))));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Neither_does_its_prepared_branch()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        Db[] ofJob = [await DatabaseAsync("billing"), databases[1]];
        await SetupScript.RunAsync(ofJob[0], "ccr");
        await using Worker job = await StartProcessAsync(
            [.. SettingsOf(ofJob), "Ccr:Application=job", InLog], failpoint: BeforeDecision, pauses: true);
        job.Write(1, ofJob);
        await Until.TrueAsync(() => job.IsPaused, "it is paused");

        Exception? error = await Record.ExceptionAsync(() => PauseAsync(ccr, () => InsertLocallyAsync(databases)));

        await job.SignalAsync("CONT");
        await RecoveredAsync(ofJob);
        Assert.Null(error);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_marks_of_an_application_that_was_killed_expire()
    {
        Db[] databases = await DatabasesAsync();
        Db[] ofJob = [await DatabaseAsync("billing"), .. databases];
        await using Worker job = await StartProcessAsync([.. SettingsOf(ofJob), "Ccr:Application=job"]);
        await GoesOnAsync(job, 0, ofJob);
        await job.KillAsync();
        CcrRuntime ccr = await StartShopLaterAsync(databases);
        await AssertNoticedAsync(ccr, () => InsertLocallyAsync(databases));

        await Task.WhenAll(databases.Select(
            one => one.AskAsync($"UPDATE ccr.decisions SET at = at - interval '61 s' WHERE {Marks}")));

        await PauseAsync(ccr, () => InsertLocallyAsync(databases));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_writes_the_mark_only_if_it_is_old_and_a_stop_ages_it(bool isMariaDb)
    {
        Db orders = (await DatabasesAsync(isMariaDb))[0];
        XaDatabase database =
            isMariaDb ? XaDatabase.MariaDb("orders", orders.Text) : XaDatabase.PostgreSql("orders", orders.Text);
        string table = isMariaDb ? "ccr_decisions" : "ccr.decisions";
        string now = isMariaDb ? "UTC_TIMESTAMP(6)" : "now()";
        Task<string> YoungerThanAsync(int seconds) =>
            orders.AskAsync($"SELECT count(*) FROM {table} WHERE at > {now} - INTERVAL '{seconds}' SECOND");
        StillClock clock = new();
        await new MarkKeeper(MarkTraits.None, clock).EnsureAsync(database, null);
        MarkKeeper marks = new(MarkTraits.None, clock);
        await marks.EnsureAsync(database, null);
        await orders.AskAsync($"UPDATE {table} SET at = '2020-01-01'");

        await marks.EnsureAsync(database, null);
        Assert.Equal("0", await YoungerThanAsync(50));
        clock.Seconds = 50; // the process was idle or frozen
        await marks.EnsureAsync(database, null);
        Assert.Equal(("1", "1"), (await YoungerThanAsync(50), await orders.AskAsync($"SELECT count(*) FROM {table}")));
        await marks.DisposeAsync();

        Assert.Equal(("0", "1"), (await YoungerThanAsync(50), await YoungerThanAsync(600)));
        await database.Source.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task After_a_failed_renewal_the_other_marks_say_that_they_are_incomplete()
    {
        Db[] both = await DatabasesAsync();
        XaDatabase[] databases = [.. both.Select(one => XaDatabase.PostgreSql(one.Name, one.Text))];
        StillClock clock = new();
        await using (MarkKeeper marks = new(MarkTraits.None, clock))
        {
            await marks.EnsureAsync(databases[1], null);
            await both[1].AskAsync("ALTER TABLE ccr.decisions ADD CHECK (false) NOT VALID");
            clock.Seconds = 50;

            await marks.EnsureAsync(databases[0], null);
            await marks.EnsureAsync(databases[1], null);

            string key = await both[0].AskAsync("SELECT action::text FROM ccr.decisions ORDER BY at DESC");
            Assert.Equal(MarkTraits.Incomplete, ProcessMark.OfKey(Guid.Parse(key)).Traits);
        }

        await Task.WhenAll(databases.Select(one => one.Source.DisposeAsync().AsTask()));
    }

    [Theory]
    [InlineData("None", "Ccr:Application=job")]
    [InlineData("Calls", "Ccr:Services:billing=http://billing.invalid/")]
    [InlineData("Serves", "Ccr:ServeAs=job")]
    [InlineData("Calls, Serves", "Ccr:Listen=127.0.0.1:7400")]
    public void The_tag_shows_the_roles_of_the_application(string traits, string setting)
    {
        CcrSetup setup = new(
            new(), Configuration("Ccr:Databases:a:Kind=Postgres", "ConnectionStrings:a=Host=a.invalid", setting), Seen,
            "job");

        Assert.Equal(traits, $"{ProcessMark.OfTag(setup.Recovery.SessionTag!)?.Traits}");
    }

    private static Task<string[]> InsertLocallyAsync(Db[] databases) =>
        Task.WhenAll(databases.Select(one => one.AskAsync("INSERT INTO t VALUES (0)")));

    private static async Task AssertNoticedAsync(CcrRuntime ccr, Func<Task> work)
    {
        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(ccr, work));
        Assert.True(refused.IsTransient);
        Assert.Contains("has the mark of another Ccr application", refused.Message);
    }

    private async Task<(CcrRuntime Job, Db[] Databases)> StartJobAsync(
        Db[] shared, bool isAssisted = false, params string[] settings)
    {
        Db[] ofJob = [await DatabaseAsync("billing"), .. shared.Select(one => With(one, "Application Name=job"))];
        CcrRuntime job = CcrOf(await StartReplicaAsync([.. SettingsOf(ofJob), "Ccr:Application=job", .. settings]));
        await (settings is [] ? DecidesAsync(job, isAssisted, ofJob) : SellAsync(job, isAssisted, 0, ofJob));
        return (job, ofJob);
    }

    /// <summary>Starts the reader when the job's recovery has closed its sessions, which are a sign too.</summary>
    private async Task<CcrRuntime> StartShopLaterAsync(Db[] databases)
    {
        const string Sessions =
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'ccr%'";
        foreach (Db one in databases.Where(one => !one.IsMariaDb))
        {
            await Until.TrueAsync(async () => await one.AskAsync(Sessions) == "0", "the sessions are closed");
        }

        return await StartShopAsync(databases);
    }

    /// <summary>Its timers never fire, so that no wait ends early on a loaded machine.</summary>
    private sealed class StillClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
