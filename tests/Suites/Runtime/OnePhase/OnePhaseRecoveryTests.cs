using Ccr.Ccrctl;
using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <summary>Only the very file that decided finishes the branches of a killed replica (ADR 0035).</summary>
[Trait("Category", "Long")]
public sealed class OnePhaseRecoveryTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    [Fact]
    public async Task The_next_start_asks_the_file()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await using Worker killed =
            await StartProcessAsync([$"Ccr:LogFolder={Folder}", .. DefaultsOf(orders, stock), .. CartIn(Cart)]);
        await CrashAsync(killed, isDecided: false, orders, stock);

        await using CcrRuntime ccr = await StartAsync([orders, stock], more => more.AddSqlite("cart", Cart));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: false, orders, stock);
        Assert.Null(RowsOf(Cart));
    }

    [Fact]
    public async Task A_replica_with_a_copy_keeps_the_slot_and_one_with_the_file_finishes_the_branches()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker killed = await StartProcessAsync([.. SettingsOf(orders, stock), .. CartIn(Cart)]);
        killed.Send("0 cart orders");
        Assert.Equal("database", await killed.AnswerAsync());
        File.Copy($"{Folder}/cart.db", $"{Folder}/copy.db");
        await CrashAsync(killed, isDecided: true, orders, stock);
        File.Move($"{Folder}/cart.db", $"{Folder}/original.db");
        File.Move($"{Folder}/copy.db", $"{Folder}/cart.db");

        CcrRuntime other = await StartWithCartAsync([orders, stock]);

        await Until.TrueAsync(() => Seen.Lines("stays prepared: a one-phase") is [_, ..], "it has the slot", 60_000);
        await Until.TrueAsync(() => Seen.Lines("copied or moved") is [_, ..], "it is reported", 60_000);
        Assert.True(await orders.HasPreparedAsync());
        await using Worker back =
            await StartProcessAsync([.. SettingsOf(orders, stock), .. CartIn($"Data Source={Folder}/original.db")]);
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await IsHealthyAsync(other);
    }

    [Fact]
    public async Task Recovery_does_not_wait_for_a_writer_that_waits_for_the_prepared_branch()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await orders.AskAsync("ALTER TABLE t ADD UNIQUE (id)");
        CcrRuntime ccr = await StartWithCartAsync([With(orders, "Command Timeout=120"), stock]);
        await using Worker killed = await StartProcessAsync([.. SettingsOf(orders, stock), .. CartIn(Cart)]);
        await CrashAsync(killed, isDecided: false, orders, stock);

        await SaveAsync(ccr, 1, "cart", "orders");

        await AssertEndedAsync(1, isThere: true, orders);
        await AssertEndedAsync(1, isThere: false, stock);
    }

    [Fact]
    public async Task It_commits_and_recovers_while_the_store_is_down()
    {
        Db logs = await DatabaseAsync("logs"), orders = await DatabaseAsync("orders");
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        string[] settings = [.. SettingsOf(logs, orders, stock), .. CartIn(Cart)];
        logs.Gate.Shut();
        await using Worker killed = await StartProcessAsync(settings);
        await CrashAsync(killed, isDecided: true, orders, stock);

        CcrRuntime ccr = CcrOf(await StartReplicaAsync(settings));
        await SaveAsync(ccr, 2, "orders", "cart", "stock");

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        Ask(Cart, "UPDATE ccr_outcomes SET created = 0");
        await ccr.Parts.Manager!.StandaloneRecovery!.SweepAsync();
        Assert.Equal("1", Ask(Cart, "SELECT count(*) FROM ccr_outcomes")); // that of the killed process
    }

    [Fact]
    public async Task One_phase_postgresql_is_asked_while_the_store_is_down()
    {
        Db logs = await DatabaseAsync("logs"), orders = await DatabaseAsync("orders");
        Db stock = await DatabaseAsync("stock", isMariaDb: true), cart = await DatabaseAsync("cart");
        string[] settings = [.. SettingsOf(logs, orders, stock, cart), "Ccr:LogDatabase=logs"];
        logs.Gate.Shut();
        await using Worker killed = await StartProcessAsync([.. settings, "OnePhase=cart"]);
        await CrashAsync(killed, isDecided: true, orders, stock);

        await StartReplicaAsync(settings, ccr => ccr.AddOnePhasePostgreSql("cart"));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock, cart);
    }

    [Fact]
    public async Task Old_decisions_are_deleted_unless_a_branch_needs_them()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders], more => more.AddSqlite("cart", Cart));
        await SaveAsync(ccr, 1, "cart", "orders");
        string? finished = Ask(Cart, "SELECT id FROM ccr_outcomes");
        Task held = orders.Gate.SwallowAsync(orders.SecondPhase);
        Task saving = Task.Run(() => SaveAsync(ccr, 2, "cart", "orders"));
        await held;

        Ask(Cart, "UPDATE ccr_outcomes SET created = 0");

        await Until.TrueAsync(
            () => Ask(Cart, $"SELECT id FROM ccr_outcomes WHERE id = '{finished}'") is null, "it is deleted", 90_000);
        Assert.Equal("1", Ask(Cart, "SELECT count(*) FROM ccr_outcomes"));
        orders.Gate.Shut();
        orders.Gate.Open();
        await saving;
        await RecoveredAsync(orders);
        await AssertEndedAsync(2, isThere: true, orders);
    }

    [Fact]
    public async Task A_replica_with_another_file_reports_the_branches_in_its_health()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] original = [.. SettingsOf(orders, stock), .. CartIn(CreateFile("original"))];
        await using Worker killed = await StartProcessAsync(original);
        await CrashAsync(killed, isDecided: false, orders, stock);

        CcrRuntime other = await StartWithCartAsync([orders, stock]);
        await SaveAsync(other, 2, "cart", "orders");

        await Until.TrueAsync(
            async () => (await other.Health.RefreshAsync(default)).Problems.Any(one =>
                one.Kind == ProblemKinds.PreparedBranches && one.Cause.Contains("one-phase", StringComparison.Ordinal)),
            "it is reported", 120_000);
        using StringWriter printed = new();
        await CommandLine.RunAsync(
            ["orphans", "--store", orders.Text, "--json"],
            new Terminal(printed, printed, TextReader.Null, interactive: false), CancellationToken.None);
        Assert.Matches("one-phase database; the key is [0-9a-f]{32}", $"{printed}");
        await using Worker back = await StartProcessAsync(original);
        await RecoveredAsync(orders);
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Fact]
    public async Task A_report_on_a_read_only_connection_does_not_end_the_branch_of_a_paused_replica()
    {
        Ask(Cart, "PRAGMA journal_mode = WAL");
        Db orders = await DatabaseAsync("orders");
        using PausingProxy gate = new(PostgreSql.Port);
        Db stock = await DatabaseAsync("stock") with { Gate = gate };
        CcrRuntime seller = await StartWithCartAsync([orders, stock]);
        await SaveAsync(seller, 0, "cart", "stock");
        CcrRuntime reporter = CcrOf(await StartReplicaAsync(
            DefaultsOf(orders, stock), ccr => ccr.AddSqlite("cart", $"{Cart};Mode=ReadOnly")));
        gate.Pauses = true;
        Task sale = Task.Run(() => SaveAsync(seller, 1, "cart", "stock"));
        await PreparedAsync(stock);

        await reporter.RunAsync(async cancel =>
        {
            await ExecuteAsync(await reporter.OpenAsync("cart", cancel), "SELECT * FROM t");
            await Until.TrueAsync(
                async () => Seen.Lines("cart gives no answer") is [_, ..] || !await stock.HasPreparedAsync(),
                "the reporter's recovery has looked at the branch", 60_000);
        });
        gate.Resumed.SetResult();
        await sale;

        Assert.Equal("0,1", RowsOf(Cart));
        await AssertEndedAsync(1, isThere: true, stock);
    }

    /// <summary>Leaves row 1 prepared in orders, which is opened before the deciding database.</summary>
    private static async Task CrashAsync(Worker killed, bool isDecided, Db orders, Db stock)
    {
        Task held = isDecided
            ? Task.WhenAll(orders.Gate.SwallowAsync(orders.SecondPhase), stock.Gate.SwallowAsync(stock.SecondPhase))
            : stock.Gate.SwallowAsync("XA PREPARE", "PREPARE TRANSACTION");
        killed.Send("1 orders cart stock");
        await held;
        await PreparedAsync(orders);
        await killed.KillAsync();
        orders.Gate.Open();
        stock.Gate.Open();
    }

    /// <summary>Holds the response to a PREPARE back.</summary>
    private sealed class PausingProxy(int port) : TcpProxy(port)
    {
        public bool Pauses { get; set; }

        public TaskCompletionSource Resumed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
        {
            if (Pauses && !isRequest && data.Span.IndexOf("PREPARE TRANSACTION\0"u8) >= 0)
            {
                await Resumed.Task.WaitAsync(Stopping);
            }

            await base.SendAsync(connection, isRequest, data);
        }
    }
}
