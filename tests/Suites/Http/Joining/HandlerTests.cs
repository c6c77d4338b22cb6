using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Dapper;
using MySqlConnector;
using Npgsql;

namespace Ccr.Http.Tests;

/// <summary>A handler's errors, rollbacks and drivers behave as at the root.</summary>
[Trait("Category", "Integration")]
public sealed class HandlerTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private readonly PostgreSqlCluster _server = world.Cluster;

    [Fact]
    public async Task A_failure_of_PREPARE_keeps_its_cause_and_is_retried_if_that_is_transient()
    {
        await _server.ExecuteAsync(
            """
            CREATE TABLE late (statement text);
            CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE NEW.statement; RETURN NULL; END';
            CREATE CONSTRAINT TRIGGER run AFTER INSERT ON late INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION run()
            """,
            Middle);

        await RetriesOnceAsync(() => AtPrepareAsync("DO 'BEGIN RAISE serialization_failure; END'"));
        await RetriesOnceAsync(() => AtPrepareAsync("SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(9)"));
        CcrException error = await Assert.ThrowsAsync<CcrRolledBackException>(
            () => Caller.RunAsync(_ => PostAsync(() => AtPrepareAsync("SELECT 1 / 0"))));

        Assert.Matches(@"division by zero.*\(at the service \w+\)", error.Message);
        Assert.False(error.IsTransient);

        async Task AtPrepareAsync(string statement) =>
            await (await Ccr.OpenAsync("own")).ExecuteAsync("INSERT INTO late VALUES (@statement)", new { statement });
    }

    [Fact]
    public async Task An_error_that_the_root_retries_is_retried_in_a_handler()
    {
        await RetriesOnceAsync(
            async () => await (await Ccr.OpenAsync("own")).ExecuteAsync("DO 'BEGIN RAISE lock_not_available; END'"));
        await RetriesOnceAsync(
            () => throw new CcrRefusedException(new Refusal(RefusalCode.Stopping, "A further service is stopping.")));
    }

    [Fact]
    public async Task The_caller_gets_the_databases_error_that_EF_Core_has_wrapped()
    {
        await _server.ExecuteAsync("ALTER TABLE t ADD CONSTRAINT positive CHECK (id > 0)", Middle);

        CcrException error = await Assert.ThrowsAsync<CcrRolledBackException>(() => Caller.RunAsync(
            _ => Record.ExceptionAsync(() => PostAsync(() => Ways.All["UseCcr"](-1))).AsTask()));

        Assert.Contains("positive", error.Message);
    }

    [Fact]
    public async Task The_error_of_a_handlers_work_names_the_service()
    {
        CcrException error = await Assert.ThrowsAsync<CcrRolledBackException>(() => Caller.RunAsync(
            _ => Record.ExceptionAsync(() => PostAsync(() => Ccr.RunAsync(FailAsync))).AsTask()));

        Assert.Contains("RunAsync at the service middle failed: no card", error.Message);

        static Task FailAsync(CancellationToken cancel) => throw new FormatException("no card");
    }

    [Fact]
    public async Task A_rollback_ends_the_running_statement_and_frees_the_locks()
    {
        using CancellationTokenSource giveUp = new();
        Task order = Caller.RunAsync(
            cancel => PostAsync(async () => await (await Ccr.OpenAsync("own", CancellationToken.None))
                .ExecuteAsync("INSERT INTO t VALUES (1); SELECT pg_sleep(25)")).WaitAsync(cancel),
            giveUp.Token);
        await Until.TrueAsync(
            async () => await AskAsync(Middle, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
                == "1",
            "the statement runs");

        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => order);
        await _server.ExecuteAsync("BEGIN; SET LOCAL lock_timeout = '10s'; LOCK t; COMMIT", Middle);
        Assert.Equal((null, 1), await TryAsync("OpenAsync", "HTTP", commits: true));
    }

    [Fact]
    public async Task A_connection_to_one_of_several_hosts_may_only_read()
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(
            $"{_server.ConnectionString(Middle)};Host=127.0.0.1,localhost;Port={_server.Port};Enlist=true");
        await MayOnlyReadAsync(source);
    }

    [Fact]
    [Needs("mariadbd")]
    public async Task A_connection_of_MySqlConnector_may_only_read()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        await server.ExecuteAsync("CREATE TABLE t (id int)");
        await using MySqlDataSource source = new(server.ConnectionString(more: "AutoEnlist=true"));
        await MayOnlyReadAsync(source);
    }

    [Fact]
    public async Task Ccrs_connection_accepts_the_ambient_transaction_and_other_participants_are_committed()
    {
        TransactionStatus? status = null;
        await Caller.RunAsync(_ => PostAsync(() => Ccr.RunAsync(async cancel =>
        {
            await using DbConnection connection = Ccr.CreateConnection("own");
            await connection.OpenAsync(cancel);
            connection.EnlistTransaction(Transaction.Current);
            await connection.ExecuteAsync("INSERT INTO t VALUES (1)");
            Transaction.Current!.TransactionCompleted +=
                (_, ended) => status = ended.Transaction!.TransactionInformation.Status;
        }, CancellationToken.None)));

        await Until.TrueAsync(() => Task.FromResult(status is not null), "the participant hears the outcome");
        Assert.Equal((1, TransactionStatus.Committed), (await CountAsync(Middle, 1), status));
    }

    [Fact]
    public async Task A_report_under_Suppress_has_its_own_snapshot()
    {
        await Caller.RunAsync(_ => PostAsync(async () =>
        {
            await InsertAsync(Ccr, 1);
            await Ways.InScopeAsync(TransactionScopeOption.Suppress, () => Ccr.ReadAsync(["own"], async cancel =>
                Assert.Equal(0, await (await Ccr.OpenAsync("own", cancel))
                    .ExecuteScalarAsync<int>("SELECT count(*) FROM t"))));
        }));

        Assert.Equal(1, await CountAsync(Middle, 1));
    }

    [Fact]
    public async Task No_error_advises_what_the_code_has_already_done()
    {
        (string Place, Func<Task> Work, string Advice)[] cells =
        [
            ("HTTP", () => Ways.All["OpenNpgsql"](1), "Move this call into the work of RunAsync"),
            ("entered", () => Ways.All["OpenNpgsql"](1), "Use RunAsync instead of BeginAsync"),
            ("entered", () => Ways.All["a scope, OpenAsync"](1), "use RunAsync instead of BeginAsync"),
            ("HTTP", () => Ways.All["a scope, RunAsync"](1), "put RunAsync around the scope"),
            ("HTTP", () => Ways.All["a scope, UseCcr"](1), "put RunAsync around the scope"),
            ("HTTP", () => Ways.All["RequiresNew, a service"](1), "put RunAsync around the scope"),
            ("HTTP+Run", () => Ccr.AssistAsync(["own"]).AsTask(), "Remove Assist"),
            ("HTTP+Run", () => Ccr.Transactions.OpenAsync("own").AsTask(), "CcrRuntime.OpenAsync"),
        ];
        foreach ((string place, Func<Task> work, string advice) in cells)
        {
            Exception? error = null;
            await Record.ExceptionAsync(
                () => Places[place](async () => error = await Record.ExceptionAsync(work), () => { }));
            Assert.Contains(advice, error?.Message);
        }
    }

    private async Task MayOnlyReadAsync(DbDataSource source)
    {
        Exception? inHandler = null;

        await Assert.ThrowsAnyAsync<Exception>(() => ExecuteAsync("INSERT INTO t VALUES (1)"));
        Assert.Contains("enlisted by itself", Assert.IsType<TransactionAbortedException>(inHandler).Message);
        await ExecuteAsync("SELECT id, count(*) FROM t GROUP BY id"); // in the pooled session that has written

        await using DbConnection other = source.CreateConnection();
        Assert.Equal(0, await other.ExecuteScalarAsync<int>("SELECT count(*) FROM t"));

        Task ExecuteAsync(string sql) => Caller.RunAsync(_ => PostAsync(async () =>
            inHandler = await Record.ExceptionAsync(() => Ccr.RunAsync(async _ =>
            {
                await using DbConnection connection = source.CreateConnection();
                await connection.ExecuteAsync(sql);
            }))));
    }

    private async Task RetriesOnceAsync(Func<Task> firstAttempt)
    {
        (int row, int attempts) = (NewRow(), 0);
        await Caller.RunAsync(_ => PostAsync(() => Ccr.RunAsync(async _ =>
        {
            await InsertAsync(Ccr, row);
            await (++attempts == 1 ? firstAttempt() : Task.CompletedTask);
        }, CancellationToken.None)));

        Assert.Equal((2, 1, 0), (attempts, await CountAsync(Middle, row), await PreparedAsync(Middle)));
    }
}
