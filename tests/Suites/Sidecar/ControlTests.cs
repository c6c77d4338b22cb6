using System.Net;
using Ccr.Databases.Testing;
using Npgsql;

namespace Ccr.Sidecar.Tests;

/// <summary>A caller's transaction on the control socket.</summary>
[Trait("Category", "Integration")]
public sealed class ControlTests(Servers servers) : SidecarTest(servers)
{
    private const string Conflict = "DO $$BEGIN RAISE SQLSTATE '40001'; END$$";

    [Theory]
    [InlineData("commit", "committed", 1)]
    [InlineData(" COMMIT\r", "committed", 1)]
    [InlineData("rollback", "failed", 0)]
    [InlineData("comit", "failed", 0)]
    public async Task The_answer_decides_for_both_databases(string answer, string state, int rows)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        string? id = transaction.Reply.Id;
        await transaction.InsertAsync("orders", Id);
        await transaction.InsertAsync("stock", Id);
        Assert.Empty(await IdsAsync("orders", Id));

        ControlReply reply = await transaction.SendAsync(answer);

        Assert.Equal((state, id, 1), (reply.State, reply.Id, reply.Version));
        Assert.Equal((rows, rows), ((await IdsAsync("orders", Id)).Length, (await IdsAsync("stock", Id)).Length));
    }

    [Theory]
    [InlineData("""{"version":2}""", "only version 1")]
    [InlineData("""{"timeout":5}""", "no option 'timeout'")]
    [InlineData("""{"snapshot":true}""", "no snapshots")]
    [InlineData("""{"isolation":"snapshot"}""", "no snapshots")]
    [InlineData("""{"timeoutMs":"5s"}""", "whole number")]
    [InlineData("begin", "JSON object")]
    [InlineData("{", "on one line")]
    [InlineData("""{"version":"2"}""", "only version 1")]
    public async Task A_wrong_first_line_gets_its_cause(string line, string cause)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop, line);

        Assert.Equal("failed", transaction.Reply.State);
        Assert.Contains(cause, transaction.Reply.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Numbers_in_quotes_work()
    {
        using ProgramTransaction transaction =
            await ProgramTransaction.BeginAsync(Shop, """{"version":"1","timeoutMs":"50000","retries":"0"}""");
        await Assert.ThrowsAsync<PostgresException>(() => transaction.ExecuteAsync("stock", Conflict));

        Assert.Equal("failed", (await transaction.SendAsync("rollback")).State);
    }

    [Fact]
    public void A_commit_with_damage_is_unknown()
    {
        ControlReply reply = ControlSocket.ReplyTo(new Client.CcrDamageException("Only orders has committed.", []));

        Assert.Equal(("unknown", "Only orders has committed."), (reply.State, reply.Error));
    }

    [Fact]
    public async Task A_long_line_is_refused()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop, new('x', 5_000));

        Assert.Contains("4096 bytes", transaction.Reply.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("rollback")]
    [InlineData("commit")]
    public async Task A_conflict_is_retried_with_a_new_token(string answer)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop, """{"retries":1}""");
        string first = transaction.Reply.Token!;
        await transaction.InsertAsync("orders", Id);
        await Assert.ThrowsAsync<PostgresException>(() => transaction.ExecuteAsync("stock", Conflict));

        Assert.Equal("open", (await transaction.SendAsync(answer)).State);
        PostgresException old = await Assert.ThrowsAsync<PostgresException>(
            () => ProgramTransaction.OpenAsync(Shop.PostgreSqlPort, "orders", first));
        await Assert.ThrowsAsync<PostgresException>(() => transaction.ExecuteAsync("stock", Conflict));
        ControlReply last = await transaction.SendAsync(answer);

        Assert.Equal(("28000", "failed", "40001"), (old.SqlState, last.State, last.Code));
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Fact]
    public async Task The_isolation_level_reaches_the_database()
    {
        using ProgramTransaction transaction =
            await ProgramTransaction.BeginAsync(Shop, """{"isolation":"REPEATABLE_READ"}""");

        Assert.Equal("repeatable read", await transaction.ExecuteAsync("orders", "SHOW transaction_isolation"));
    }

    [Fact]
    public async Task A_timeout_frees_the_locks_of_a_program_that_has_paused()
    {
        await Servers.WarmUpAsync(Shop);
        using ProgramTransaction paused = await ProgramTransaction.BeginAsync(Shop, """{"timeoutMs":1500}""");
        await paused.InsertAsync("orders", Id);

        await Servers.First.ExecuteAsync($"INSERT INTO ledger VALUES ('{Id}')", "orders");

        ControlReply reply = await paused.SendAsync("commit");
        Assert.Equal("failed", reply.State);
        Assert.Contains("timeout", reply.Error, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_program_that_dies_during_a_statement_loses_its_locks()
    {
        ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await transaction.InsertAsync("orders", Id);
        Task sleeping = transaction.ExecuteAsync("orders", $"SELECT pg_sleep(600), '{Id}'");
        await Until.TrueAsync(
            async () => await Servers.First.ScalarAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1", "the statement runs");

        transaction.Dispose();

        await Servers.First.ExecuteAsync($"INSERT INTO ledger VALUES ('{Id}')", "orders").WaitAsync(Wait.Limit);
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => sleeping);
    }

    [Fact]
    public async Task A_deadlock_over_two_servers_is_ended_and_retried()
    {
        using ProgramTransaction one = await ProgramTransaction.BeginAsync(Shop);
        using ProgramTransaction other = await ProgramTransaction.BeginAsync(Shop);
        await one.InsertAsync("orders", Id);
        await other.InsertAsync("stock", Id);

        string[] states = await Task.WhenAll(FinishAsync(one, "stock"), FinishAsync(other, "orders"))
            .WaitAsync(Wait.Limit);

        Assert.Equal(["committed", "open"], states.Order());

        async Task<string> FinishAsync(ProgramTransaction transaction, string database)
        {
            Exception? error = await Record.ExceptionAsync(() => transaction.InsertAsync(database, Id));
            return (await transaction.SendAsync(error is null ? "commit" : "rollback")).State;
        }
    }

    [Fact]
    public async Task A_lost_session_is_retried()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await Assert.ThrowsAnyAsync<NpgsqlException>(
            () => transaction.ExecuteAsync("stock", "SELECT pg_terminate_backend(pg_backend_pid())"));

        Assert.Equal("open", (await transaction.SendAsync("rollback")).State);
        await transaction.InsertAsync("stock", Id);
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
    }

    [Fact]
    public void Only_a_certain_rollback_is_reported_as_failed()
    {
        Assert.Equal("unknown", ControlSocket.ReplyTo(new Client.CcrOutcomeUnknownException(default!, "lost")).State);
        Assert.Equal("unknown", ControlSocket.ReplyTo(
            new Client.CcrRefusedException(new(Protocol.Messages.RefusalCode.EffectOutside, "outside"))).State);
        Assert.Equal("failed", ControlSocket.ReplyTo(new InvalidOperationException()).State);
    }

    [Fact]
    public async Task The_probes_and_the_metrics_answer()
    {
        // The health of the shared sidecar shows the faults of the other tests.
        await using SidecarProcess sidecar =
            await SidecarProcess.StartAsync("healthy", Servers.Setting("orders"), Servers.Setting("stock"));
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        await transaction.InsertAsync("orders", Id);
        await transaction.InsertAsync("stock", Id);
        await transaction.SendAsync("commit");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        http.BaseAddress = new(sidecar.HealthUrl);

        foreach (string path in (string[])["live", "ready", "health"])
        {
            Assert.Equal("Healthy", (await http.GetStringAsync(path)).Trim());
        }

        string metrics = await http.GetStringAsync("metrics");
        Assert.Contains("ccr_transaction_duration_seconds_count", metrics, StringComparison.Ordinal);
        Assert.Contains("ccr_commit_duration_seconds_count", metrics, StringComparison.Ordinal);
        Assert.Contains("ccr_action_active", metrics, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("other")).StatusCode);
    }

    [Fact]
    public async Task A_failed_probe_is_not_logged()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await using SidecarProcess sidecar =
            await SidecarProcess.StartAsync("probed", $"Ccr:Databases:own:Connection={server.TcpConnectionString()}");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

        await server.StopAsync();
        await Until.TrueAsync(
            async () => await (await http.GetAsync($"{sidecar.HealthUrl}health")).Content.ReadAsStringAsync()
                is not ['H', ..],
            "the health check fails");

        sidecar.Process.Signal("TERM");
        Assert.DoesNotContain("HealthCheckService", (await sidecar.Process.WaitAsync(Wait.Limit)).Text);
    }

    [Fact]
    public async Task A_stop_lets_an_open_transaction_commit()
    {
        await using SidecarProcess sidecar =
            await SidecarProcess.StartAsync("stopping", Servers.Setting("orders"), Servers.Setting("stock"));
        Assert.Equal((UnixFileMode)0b110_110_000, new FileInfo(sidecar.Socket).UnixFileMode);
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        await transaction.InsertAsync("orders", Id);

        sidecar.Process.Signal("TERM");
        await Until.TrueAsync(() => !File.Exists(sidecar.Socket), "the sidecar takes no new transaction");
        await transaction.InsertAsync("stock", Id);

        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        Assert.Equal(0, await sidecar.Process.ExitCodeAsync());
        Assert.Single(await IdsAsync("stock", Id));
    }
}
