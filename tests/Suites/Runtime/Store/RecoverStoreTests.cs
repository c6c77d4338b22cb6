using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Ccr.Ccrctl;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>An operator follows the health check's advice for a slot that Ccr does not trust.</summary>
[Trait("Category", "Long")]
public sealed class RecoverStoreTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private static readonly string[] Confirmed = ["--yes", "--i-know"];

    private readonly Dictionary<string, string> _variables = [];

    [Theory]
    [InlineData(AfterDecision, "commit", false)]
    [InlineData(BeforeDecision, "roll back", true)]
    public async Task The_advised_command_shows_the_decision_and_carries_it_out_only_when_confirmed(
        string failpoint, string decision, bool isMariaDb)
    {
        // The start of the branches is lost too, so accepting the origin alone would change nothing.
        (Db logs, Db orders, Db stock, string[] settings) = await LoseReplicaAsync(failpoint, isMariaDb);
        await logs.AskAsync($"UPDATE {StoreTest.Slots(logs)} SET origin = 'old copy', epoch = epoch - 1");
        IHost next = await StartReplicaAsync(settings);
        string[] advice = AdviceOf(await BecomesAsync(next, HealthStatus.Degraded, "shop-r1 is not recovered"), logs);

        JsonNode plan = JsonNode.Parse(await RunAsync(ExitCodes.Usage, [.. advice, "--json"]))!;

        JsonNode action = Assert.Single(plan["actions"]!.AsArray(), one => one!["preparedIn"]!.AsArray().Count == 2)!;
        Assert.Equal(decision, $"{action["decision"]}");
        Assert.Equal(
            "old copy", await logs.AskAsync($"SELECT origin FROM {StoreTest.Slots(logs)} WHERE node = 'shop-r1'"));

        Assert.Contains("shop-r1 is accepted", await RunAsync(null, [.. advice, .. Confirmed]));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: decision == "commit", orders, stock);
        await Until.TrueAsync(async () => !(await HealthAsync(next)).Contains("is not recovered"), "the advice ends");
    }

    [Fact]
    public async Task A_discarded_slot_leaves_its_branches_and_a_living_replica_keeps_its_slot()
    {
        (Db logs, Db orders, Db stock, string[] settings) = await LoseReplicaAsync(AfterDecision, isMariaDb: false);
        await logs.AskAsync("UPDATE ccr.slots SET origin = 'old copy'");
        IHost next = await StartReplicaAsync(settings);
        string[] advice = AdviceOf(await BecomesAsync(next, HealthStatus.Degraded, "shop-r1 is not recovered"), logs);

        await RunAsync(ExitCodes.Done, [.. advice, "--discard", .. Confirmed]);

        Assert.Equal("shop-r2", await logs.AskAsync("SELECT string_agg(node, ',') FROM ccr.slots"));
        await WriteAsync(CcrOf(next), 2, orders, stock);
        foreach (Db database in (Db[])[orders, stock])
        {
            string name =
                await database.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
            await database.AskAsync($"COMMIT PREPARED '{name}'");
        }

        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    private static string[] AdviceOf(string health, Db store) =>
    [
        .. Regex.Match(health, "'ccrctl (recover [^']*)'").Groups[1].Value.Split(' ')
            .Select(word => word == "env:CCR_STORE" ? store.Text : word),
    ];

    /// <summary>The second start of shop-r1 is killed with two prepared branches.</summary>
    private async Task<(Db Logs, Db Orders, Db Stock, string[] Settings)> LoseReplicaAsync(
        string failpoint, bool isMariaDb)
    {
        Db logs = await DatabaseAsync("logs", isMariaDb);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(logs, orders, stock), InLog];
        await (await StartReplicaAsync(settings)).StopAsync();
        await using Worker killed = await StartProcessAsync(settings, failpoint: failpoint);
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();
        foreach (Db database in (Db[])[orders, stock])
        {
            NpgsqlConnectionStringBuilder text = new(database.Text);
            _variables[$"ConnectionStrings__{database.Name}"] =
                $"postgres://{text.Username}:{text.Password}@{text.Host}:{text.Port}/{text.Database}";
        }

        return (logs, orders, stock, settings);
    }

    /// <param name="code">Null where a slow machine may outlast the command's wait.</param>
    /// <param name="arguments">Those of ccrctl.</param>
    private async Task<string> RunAsync(int? code, string[] arguments)
    {
        using StringWriter printed = new(), error = new();
        Terminal pipe = new(printed, error, TextReader.Null, interactive: false)
        {
            Variable = _variables.GetValueOrDefault,
        };
        int actual = await CommandLine.RunAsync(arguments, pipe, CancellationToken.None);
        Output.WriteLine($"{actual}\n{printed}{error}");
        Assert.Equal(code ?? actual, actual);
        return printed.ToString();
    }
}
