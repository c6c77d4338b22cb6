using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Dapper;
using Microsoft.AspNetCore.Builder;

namespace Ccr.Http.Tests;

/// <summary>The flushes that a commit with a call to a service does not wait for.</summary>
[Trait("Category", "Integration")]
public sealed class CommitStepTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    /// <summary>It writes nothing, and PostgreSQL cannot prepare a transaction that has run it.</summary>
    private const string Unpreparable = "SELECT pg_export_snapshot()";

    private static readonly CcrRunOptions Once = new() { RetriesMax = 0 };

    private readonly PostgreSqlCluster _server = world.Cluster;
    private WebApplication _service = null!, _caller = null!;
    private string _statement = "";

    private Uri Address => new(_service.Urls.First());

    [Fact]
    public async Task A_handler_that_has_only_read_is_not_prepared_until_it_writes()
    {
        await StartBothAsync();
        await CallAsync("first", "SELECT 1");
        await CallAsync("first", Unpreparable);

        await CallAsync("first", "INSERT INTO t VALUES (1)");
        await ExpectAsync(1, 0, 1);
        await AtCallersPrepareAsync("RAISE 'The caller is against it'");
        await Assert.ThrowsAsync<CcrRolledBackException>(() => CallAsync("first", "INSERT INTO t VALUES (2)", row: 2));
        await ExpectAsync(2, 0, 0);
    }

    [Fact]
    public async Task A_notification_and_a_database_with_foreign_tables_still_meet_PREPARE()
    {
        await StartBothAsync();
        await CallAsync("first", "SELECT 1");

        await _server.ExecuteAsync("CREATE FUNCTION tell() RETURNS void RETURN pg_notify('a', '')", Depot);
        foreach (string sql in (string[])["NOTIFY a", "SELECT pg_notify('a', '')", "SELECT tell()"])
        {
            Exception notified = await Assert.ThrowsAsync<CcrRolledBackException>(() => CallAsync("first", sql));
            Assert.Contains("NOTIFY", notified.Message);
        }

        await _server.ExecuteAsync(
            "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; "
            + "CREATE FOREIGN TABLE far (id int) SERVER s",
            Depot);
        Exception foreign = await Assert.ThrowsAsync<CcrRolledBackException>(() => CallAsync("first", Unpreparable));

        Assert.Contains("snapshot", foreign.Message);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_callers_advisory_lock_outlasts_the_services_commit()
    {
        using TcpProxy gate = new(_server.Port);
        string slow = _server.TcpConnectionString(Depot, $"Port={gate.Port};SSL Mode=Disable");
        _service = await StartServiceAsync(settings: [$"--ConnectionStrings:own={slow}"]);
        _caller = await StartCallerAsync(Address);
        Task isLate = gate.SwallowAsync("COMMIT PREPARED");

        Task sale = CcrOf(_caller).RunAsync(async cancel =>
        {
            await (await CcrOf(_caller).OpenAsync("own", cancel)).ExecuteAsync("SELECT pg_advisory_xact_lock(7)");
            (await ClientOf(_caller).PostAsync(new Uri(Address, "add/1"), null, cancel)).EnsureSuccessStatusCode();
        });
        await isLate.WaitAsync(Wait.Limit);
        await Task.Delay(200);

        Assert.Equal("false", await AskAsync(Shop, "SELECT pg_try_advisory_xact_lock(7)::text"));
        gate.Open();
        gate.Disconnect();
        await sale;
        Assert.Equal("true", await AskAsync(Shop, "SELECT pg_try_advisory_xact_lock(7)::text"));
        await StopAsync(_service);
    }

    [Fact]
    public async Task The_service_prepares_while_the_caller_does()
    {
        await StartBothAsync();
        await AtCallersPrepareAsync($"""
            FOR n IN 1..1000 LOOP
                IF EXISTS (SELECT FROM pg_prepared_xacts WHERE database = '{Depot}') THEN RETURN NULL; END IF;
                PERFORM pg_sleep(0.01);
            END LOOP;
            RAISE 'The service has not prepared'
            """);

        await CallAsync("first", "INSERT INTO t VALUES (1)", row: 1);

        await ExpectAsync(1, 1, 1);
    }

    [Fact]
    public async Task A_commit_is_visible_when_it_returns_and_the_service_has_forced_only_its_vote()
    {
        const int Commits = 10;
        await StartBothAsync("--Ccr:DatabasesDecide=false");
        long before = await CounterAsync(_service, "forcedRecords");
        for (int row = 1; row <= Commits; row++)
        {
            await CallAsync("first", $"INSERT INTO t VALUES ({row})", row);
            Assert.Equal((1, 1), (await CountAsync(Shop, row), await CountAsync(Depot, row)));
        }

        Assert.Equal(Commits, await CounterAsync(_service, "forcedRecords") - before);
        await Until.TrueAsync(async () => await CounterAsync(_caller, "live") == 0, "the last commit is confirmed");
    }

    private static async Task<long> CounterAsync(WebApplication app, string name)
    {
        await using AtomicAction unused = await CcrOf(app).BeginAsync();
        Status status = await unused.Client.Questions.AskAsync<Status, AskStatus>(
            reference => new(reference), CancellationToken.None);
        return status.Counters.Single(counter => counter.Name == name).Value;
    }

    private async Task StartBothAsync(params string[] callerSettings)
    {
        _service = await StartServiceAsync(map: app =>
        {
            app.MapPost("/first", HandleAsync);
            app.MapPost("/second", HandleAsync);
        });
        _caller = await StartCallerAsync(Address, callerSettings);

        Task HandleAsync(CcrRuntime ccr) =>
            ccr.RunAsync(async cancel => await (await ccr.OpenAsync("own", cancel)).ExecuteAsync(_statement));
    }

    private Task AtCallersPrepareAsync(string body) => _server.ExecuteAsync(
        $"""
        CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; END $$;
        CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION late()
        """,
        Shop);

    /// <summary>The caller inserts a row, and the handler of this path runs the statement.</summary>
    private Task CallAsync(string path, string statement, int row = 0) => CcrOf(_caller).RunAsync(
        async cancel =>
        {
            _statement = statement;
            await InsertAsync(CcrOf(_caller), row);
            (await ClientOf(_caller).PostAsync(new Uri(Address, path), null, cancel)).EnsureSuccessStatusCode();
        },
        Once);
}
