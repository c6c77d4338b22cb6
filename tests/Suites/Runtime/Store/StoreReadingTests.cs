using System.Data.Common;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>ccrctl reads the store without a replica's help, and sends its requests through it.</summary>
[Trait("Category", "Integration")]
public sealed class StoreReadingTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private readonly Dictionary<string, string> _variables = [];

    private static string[] Sure => ["--yes", "--i-know"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_a_killed_replica_has_left_is_shown_and_stays_as_it_is(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        string[] kind = isMariaDb ? ["--kind", "mariadb"] : [];
        _variables["CCR_STORE"] = orders.Text;
        Assert.Contains("has no log store", (await RunAsync(1, ["status", .. kind])).Error, StringComparison.Ordinal);
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        await using Worker killed = await StartProcessAsync(settings, failpoint: AfterDecision);
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();

        JsonNode action = Assert.Single((await JsonAsync(0, ["list", .. kind]))["actions"]!.AsArray())!;
        Assert.Equal(("shop-r1", "committed"), ($"{action["slot"]}", $"{action["outcome"]}"));
        Assert.Empty((await JsonAsync(0, ["list", "--held", .. kind]))["actions"]!.AsArray());
        Assert.Contains(
            $"log-commit         {action["action"]}", (await RunAsync(0, ["log", "dump", .. kind])).Output,
            StringComparison.Ordinal);
        Assert.Contains(
            "ConnectionStrings__stock", $"{(await JsonAsync(3, ["orphans", .. kind]))["notes"]}",
            StringComparison.Ordinal);
        _variables["ConnectionStrings__stock"] = stock.Text;
        JsonNode?[] orphans =
        [
            .. (await JsonAsync(0, ["orphans", .. kind]))["orphans"]!.AsArray()
                .Where(one => $"{one!["verdict"]}" == "commit").DistinctBy(one => $"{one!["name"]}"),
        ];
        Assert.Equal([$"{action["action"]}", $"{action["action"]}"], orphans.Select(one => $"{one!["action"]}"));

        await StartReplicaAsync(settings);
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await Until.TrueAsync(
            async () => (await JsonAsync(0, ["status", .. kind]))["slots"]!.AsArray()
                .Any(slot => $"{slot!["liveness"]}" == "alive"),
            "the new replica is seen", 60_000);
    }

    [Fact]
    public async Task A_recovered_commit_whose_outcome_is_kept_does_not_count_as_unfinished()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        _variables["CCR_STORE"] = orders.Text;
        await KillAsync(settings, AfterDecision, orders, stock);
        Assert.DoesNotContain("finished", (await RunAsync(0, ["list"])).Error, StringComparison.Ordinal);

        IHost replica = await StartReplicaAsync(settings);
        await RecoveredAsync(orders, stock);
        await replica.StopAsync();

        Assert.All(
            (await JsonAsync(0, ["status"]))["slots"]!.AsArray(),
            slot => Assert.Equal(("free", 0), ($"{slot!["status"]}", (int)slot["unfinished"]!)));
        (string listed, string remark) = await RunAsync(0, ["list"]);
        Assert.Contains("committed", listed, StringComparison.Ordinal);
        Assert.Contains("Finished: 1 of 1.", remark, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_terminal_is_told_that_the_counts_leave_out_the_branches_of_a_killed_replica()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        (_variables["CCR_STORE"], _variables["ConnectionStrings__stock"]) = (orders.Text, stock.Text);
        await KillAsync([.. SettingsOf(orders, stock), InLog], BeforeDecision, orders, stock);

        Task<(string Output, string Error)> shown = RunAsync(0, ["status"], isTerminal: true),
            piped = RunAsync(0, ["status"]);

        Assert.Contains("ccrctl orphans", (await shown).Output, StringComparison.Ordinal);
        Assert.DoesNotContain("orphans", $"{await piped}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Damage_is_shown_with_its_time_and_forgotten_from_outside()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(orders, stock), InLog], store = ["--store", orders.Text];
        await KillAsync(settings, AfterDecision, orders, stock);
        string name = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        await stock.AskAsync($"ROLLBACK PREPARED '{name}'");
        IHost replica = await StartReplicaAsync(settings);
        await Until.TrueAsync(
            async () => (await HealthAsync(replica)).Contains("damage", StringComparison.Ordinal), "damage", 60_000);
        string id = await HeldAsync(store, "DAMAGE");

        Assert.Matches(@"time     \d{4}-\d\d-\d\d \d\d:", (await RunAsync(5, ["show", id, .. store])).Output);
        await RunAsync(2, ["forget", id, .. store]);
        await orders.AskAsync($"CREATE USER reader_{orders.Own}; GRANT pg_read_all_data TO reader_{orders.Own}");
        string[] reader = ["--store", $"{orders.Text};Username=reader_{orders.Own}"];
        Assert.Contains(
            "denied", (await RunAsync(1, ["forget", id, .. reader, .. Sure])).Error, StringComparison.Ordinal);
        await RunAsync(0, ["forget", id, .. store, .. Sure]);

        Assert.Empty((await JsonAsync(0, ["list", "--held", .. store]))["actions"]!.AsArray());
        await BecomesAsync(replica, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Damage_that_recovery_finds_later_names_the_trace_of_its_request()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] store = ["--store", orders.Text];
        CcrRuntime ccr = CcrOf(await StartReplicaAsync([.. SettingsOf(orders, stock), InLog]));
        using Activity request = new("request");
        request.Start();
        Task swallowed = stock.Gate.SwallowAsync(stock.SecondPhase);

        await ccr.RunAsync(async cancel =>
        {
            foreach (Db one in (Db[])[orders, stock])
            {
                await using DbCommand insert = (await ccr.OpenAsync(one.Name, cancel)).CreateCommand();
                insert.CommandText = "INSERT INTO t (id) VALUES (1)";
                await insert.ExecuteNonQueryAsync(cancel);
            }

            _ = swallowed.ContinueWith(_ => stock.Gate.Shut(), TaskScheduler.Default);
        });
        string name = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        await stock.AskAsync($"ROLLBACK PREPARED '{name}'");
        stock.Gate.Open();

        string id = await HeldAsync(store, "DAMAGE");
        Assert.Contains(
            $"Trace: {request.TraceId}.", (await RunAsync(5, ["show", id, .. store])).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_branches_of_a_lost_log_are_rolled_back_from_outside(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        string[] settings = [.. SettingsOf(orders, stock), InLog];
        string[] store = ["--store", orders.Text, "--kind", isMariaDb ? "mariadb" : "postgresql"];
        await KillAsync(settings, BeforeDecision, orders, stock);
        _variables["ConnectionStrings__stock"] = stock.Text;
        JsonNode?[] orphans =
        [
            .. (await JsonAsync(0, ["orphans", .. store]))["orphans"]!.AsArray()
                .Where(one => $"{one!["verdict"]}" == "no commit record").DistinctBy(one => $"{one!["name"]}"),
        ];
        string prefix = isMariaDb ? "ccr_" : "ccr.";
        await orders.AskAsync($"DELETE FROM {prefix}log; DELETE FROM {prefix}slots");
        IHost replica = await StartReplicaAsync(settings);

        Assert.Equal(2, orphans.Length);
        foreach (JsonNode? one in orphans)
        {
            Task ended = RunAsync(
                0, ["resolve-orphan", $"{one!["database"]}", $"{one["name"]}", "--rollback", .. store, .. Sure]);

            // As a probe does. Otherwise the replica notices the branch at its next scan.
            await Until.TrueAsync(
                async () => await HealthAsync(replica) is not null && ended.IsCompleted, "it has ended", 60_000);
            await ended;
        }

        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Fact]
    public async Task A_transaction_in_doubt_in_an_adopted_slot_is_resolved_from_outside()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] store = ["--store", orders.Text];
        await using Worker replica = await StartProcessAsync(SettingsOf(orders, stock));
        await replica.WarmUpAsync(orders, stock);
        ManagerIdentity slot = new(NodeName.Parse("shop-r5"), new LogIdentity(7), 3);
        ManagerIdentity caller = new(NodeName.Parse("gone"), new LogIdentity(8), 1);
        AtomicActionId action = new(AeTitle.Of(caller.Node), Suffix.OfCounter(1, 1));
        BerWriter batch = new();
        new LogRecord(slot.Log, 1, new EpochRecord(slot, 2)).Write(batch);
        new LogRecord(slot.Log, 2, new LogReady(action, new(action.Owner, action.Suffix), caller, "", [], []))
            .Write(batch);
        await orders.AskAsync($"""
            INSERT INTO ccr.slots (
                node, application, format, log_id, epoch, mark, position, first_position, beat, status, origin, owner,
                direct, resources, takeovers, state)
            SELECT 'shop-r5', application, 1, '{slot.Log}', 3, 5, 1, 1, 9, 'unfinished', origin, '', 1, '', '', ''
            FROM ccr.slots WHERE node = 'shop-r1';
            INSERT INTO ccr.log VALUES ('shop-r5', 1, decode('{Convert.ToHexString(batch.Written)}', 'hex'))
            """);
        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT status FROM ccr.slots WHERE node = 'shop-r5'") == "taken",
            "it is adopted", 60_000);
        Assert.Contains(
            "One replica owns shop-r1 and shop-r5", (await RunAsync(0, ["status", .. store], isTerminal: true)).Output,
            StringComparison.Ordinal);

        await RunAsync(0, ["resolve", $"{action}", "--rollback", .. store, .. Sure]);

        Assert.Equal($"{action}", await HeldAsync(store, "manual decision Rollback"));
    }

    private static async Task KillAsync(string[] settings, string failpoint, params Db[] databases)
    {
        await using Worker killed = await StartProcessAsync(settings, failpoint: failpoint);
        killed.Write(1, databases);
        await killed.ExitCodeAsync();
    }

    /// <summary>Waits for a held transaction with these words in its note, and returns its ID.</summary>
    private async Task<string> HeldAsync(string[] store, string words)
    {
        JsonNode? held = null;
        await Until.TrueAsync(
            async () => (held = (await JsonAsync(0, ["list", "--held", .. store]))["actions"]!.AsArray()
                .FirstOrDefault(one => $"{one!["note"]}".Contains(words, StringComparison.Ordinal))) is not null,
            words, 60_000);
        return $"{held!["action"]}";
    }

    private async Task<JsonNode> JsonAsync(int code, string[] arguments) =>
        JsonNode.Parse((await RunAsync(code, [.. arguments, "--json"])).Output)!;

    [Fact]
    public async Task A_manual_decision_goes_to_the_store_that_list_reads_although_a_local_manager_runs()
    {
        _variables["CCR_STORE"] = (await DatabaseAsync("orders")).Text;
        using IHost node = await StartNodeAsync();
        Environment.SetEnvironmentVariable("CCR_DATA", NodeFolder);
        try
        {
            Assert.DoesNotContain("recorded here", (await RunAsync(1, ["forget", "tokyo:1.1", .. Sure])).Error);
            Assert.Contains(
                "recorded here", (await RunAsync(1, ["forget", "1.1", "--data", NodeFolder, .. Sure])).Error);
        }
        finally
        {
            Environment.SetEnvironmentVariable("CCR_DATA", null);
            await node.StopAsync();
        }
    }

    private async Task<(string Output, string Error)> RunAsync(int code, string[] arguments, bool isTerminal = false)
    {
        using StringWriter printed = new(), error = new();
        Terminal terminal = new(printed, error, TextReader.Null, isTerminal)
        {
            Variable = _variables.GetValueOrDefault,
        };
        int actual = await CommandLine.RunAsync(arguments, terminal, CancellationToken.None);
        Assert.True(actual == code, $"ccrctl {string.Join(' ', arguments)}: {actual}\n{printed}{error}");
        return (printed.ToString(), error.ToString());
    }
}
