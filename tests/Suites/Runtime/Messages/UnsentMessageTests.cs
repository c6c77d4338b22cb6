using System.Data.Common;
using System.Text.Json.Nodes;
using System.Transactions;
using Ccr.Ccrctl;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Runtime.Tests;

/// <summary>What can keep a message from being sent, and what users are then told.</summary>
[Trait("Category", "Long")]
public sealed class UnsentMessageTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    private readonly Broker _down = new() { IsDown = true };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_backlog_of_a_moved_outbox_is_reported_until_the_old_version_has_sent_it(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        await LeaveAsync(orders, stock);
        Assert.Equal("", await stock.AskAsync("SELECT to_regclass('ccr.outbox')::text"));

        CcrRuntime moved = await StartShopAsync(Broker, stock, orders);

        HealthProblem problem = Assert.Single(
            (await moved.Health.RefreshAsync(default)).Problems, one => one.Kind == ProblemKinds.OutboxBacklog);
        Assert.Equal(("orders", 1), (problem.Subject, problem.Count));
        await StartShopAsync(Broker, orders, stock);
        await Broker.HasAsync("left");
        await IsHealthyAsync(moved);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_outbox_of_another_application_is_not_reported(bool isReadable)
    {
        Db orders = await DatabaseAsync("orders"), bills = await DatabaseAsync("bills");
        await LeaveAsync(orders);
        await orders.AskAsync($"CREATE USER {orders.Own}");
        orders = isReadable ? orders : orders with { User = orders.Own };

        CcrRuntime billing = CcrOf(await StartReplicaAsync(
            [.. SettingsOf(bills, orders), "Ccr:Application=billing"], ccr => ccr.AddOutbox("bills", Broker)));

        await IsHealthyAsync(billing);
        await CheckAsync(0, bills, orders);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Ccrctl_shows_a_message_without_a_proof_and_releases_it(bool isMariaDb)
    {
        Db audit = await DatabaseAsync("audit"), orders = await DatabaseAsync("orders", isMariaDb);
        string id = await LeaveAsync(orders, audit);
        await orders.AskAsync($"UPDATE {Table(orders, "outbox")} SET action = 'of a lost log'");

        JsonNode problem = (await CheckAsync(2, audit, orders))["problems"]!.AsArray().Single()!;
        JsonNode listed = (await CcrctlAsync(0, orders, "list"))!;

        Assert.Equal("outbox-backlog orders", $"{problem["kind"]} {problem["subject"]}");
        Assert.Equal($"{id} unconfirmed", $"{listed["messages"]![0]!["id"]} {listed["messages"]![0]!["state"]}");
        Assert.Equal(1, (int)listed["outboxes"]![0]!["unconfirmed"]!);
        await CcrctlAsync(0, orders, "resend", id);
        await StartShopAsync(Broker, orders, audit);
        await Broker.HasAsync("left");
    }

    /// <summary>A shell splits the printed command, in the environment in which check has run.</summary>
    [Theory]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    public async Task The_command_of_a_backlog_runs_as_printed(bool isMariaDb, bool isInStore)
    {
        Db audit = await DatabaseAsync("audit"), orders = await DatabaseAsync("orders", isMariaDb);
        await LeaveAsync(isInStore ? [orders] : [orders, audit]);
        Dictionary<string, string> variables = new() { ["CCR_STORE"] = (isInStore ? orders : audit).Text };
        if (!isInStore)
        {
            variables["ConnectionStrings__orders"] =
                isMariaDb ? $"mysql://root@127.0.0.1:{orders.Gate.Port}/{orders.Own}" : orders.Text;
        }

        string report = await RunAsync(2, ["check"]);
        string command = Assert.Single(report.Split('\n'), line => line.Contains("Run: ", StringComparison.Ordinal));
        string assignments = string.Concat(variables.Select(one => $"{one.Key}={ShellWord.Quoted(one.Value)}; "));
        string[] words = new TestCommand("bash", "-c", $"{assignments}printf '%s\\n' {command}").Run().Output
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

        Assert.DoesNotContain($"{orders.Gate.Port}", command);
        Assert.Equal(["Run:", "ccrctl"], words[..2]);
        Assert.Contains("shop: 1 unsent", await RunAsync(0, words[2..]));

        async Task<string> RunAsync(int code, string[] arguments)
        {
            using StringWriter printed = new();
            Terminal terminal = new(printed, printed, TextReader.Null, interactive: false)
            {
                Variable = variables.GetValueOrDefault,
            };
            Assert.True(await CommandLine.RunAsync(arguments, terminal, default) == code, $"{printed}");
            return $"{printed}";
        }
    }

    [Theory]
    [InlineData(false, "SELECT 1")]
    [InlineData(false, "SET LOCAL lock_timeout = 50")]
    [InlineData(true, "SELECT 1")]
    public async Task A_timeout_on_a_locked_key_names_the_cause(bool isMariaDb, string setting)
    {
        Db orders = With(await DatabaseAsync("orders", isMariaDb), "Command Timeout=2");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        using TransactionScope holder = Scope();
        await SendAsync(ccr, "first", "k");
        using TransactionScope waiter =
            new(TransactionScopeOption.RequiresNew, TransactionScopeAsyncFlowOption.Enabled);
        await ExecuteAsync(await ccr.OpenAsync("orders"), setting);

        DbException error = await Assert.ThrowsAnyAsync<DbException>(() => SendAsync(ccr, "second", "k"));

        Assert.Equal(isMariaDb ? "MySqlConnector" : "Npgsql", error.GetType().Namespace);
        Assert.Contains("with the same key", error.Message);
    }

    /// <summary>A burst right after the start can take all of the server's connections.</summary>
    [Fact]
    public async Task The_first_message_after_the_start_needs_no_further_connection()
    {
        Db orders = await DatabaseAsync("orders"), other = await DatabaseAsync("other");
        await LeaveAsync(orders);
        await orders.AskAsync("""
            CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.5); RETURN NULL; END';
            CREATE TRIGGER slow BEFORE INSERT ON ccr.message_tables EXECUTE FUNCTION slow()
            """);
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(DefaultsOf(orders), one => one.AddOutbox("orders", Broker)));

        using (TransactionScope scope = Scope())
        {
            await ccr.OpenAsync("orders");
            await AllowConnectionsAsync(false);
            await SendAsync(ccr, "first");
            await AllowConnectionsAsync(true);
            scope.Complete();
        }

        await Broker.HasAsync("first");

        async Task AllowConnectionsAsync(bool allows)
        {
            using TransactionScope none = new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
            await other.AskAsync($"ALTER DATABASE {orders.Own} ALLOW_CONNECTIONS {allows}");
        }
    }

    /// <summary>Leaves an old message in the first database, and returns its ID.</summary>
    private async Task<string> LeaveAsync(params Db[] databases)
    {
        CcrRuntime ccr = await StartShopAsync(_down, databases);
        string id = await CommitAsync(ccr, "left");
        await ccr.Health.RefreshAsync(default);
        await StopReplicasAsync();
        await databases[0].AskAsync($"UPDATE {Table(databases[0], "outbox")} SET created_at = '2020-01-01'");
        return id;
    }

    private async Task<JsonNode> CheckAsync(int code, Db store, Db other)
    {
        using StringWriter printed = new();
        string text = other.IsMariaDb ? $"mysql://root@127.0.0.1:{other.Gate.Port}/{other.Own}" : other.Text;
        Terminal terminal = new(printed, printed, TextReader.Null, interactive: false)
        {
            Variable = name => name == $"ConnectionStrings__{other.Name}" ? text : null,
        };
        int actual = await CommandLine.RunAsync(["check", "--store", store.Text, "--json"], terminal, default);
        Output.WriteLine($"{printed}");
        Assert.Equal(code, actual);
        return JsonNode.Parse($"{printed}")!;
    }
}
