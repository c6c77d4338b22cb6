using System.Text;
using System.Text.Json.Nodes;
using System.Transactions;
using Ccr.Ccrctl;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Replicas of "shop", with an inbox and an outbox in the first of their databases.</summary>
public abstract class MessagesTest(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    protected Broker Broker { get; } = new();

    protected static string Table(Db database, string name) => (database.IsMariaDb ? "ccr_" : "ccr.") + name;

    protected static async Task<string> SendAsync(CcrRuntime ccr, string body, string? key = null) =>
        await ccr.Outbox.SendAsync("shipping", Encoding.UTF8.GetBytes(body), key);

    /// <summary>Sends a message in a transaction of its own, and returns its ID.</summary>
    protected static async Task<string> CommitAsync(CcrRuntime ccr, string body, string? key = null)
    {
        using TransactionScope scope = Scope();
        string id = await SendAsync(ccr, body, key);
        scope.Complete();
        return id;
    }

    protected static Task HasRowsAsync(Db database, string table, int count, string where = "true") => Until.TrueAsync(
        async () => await database.AskAsync($"SELECT count(*) FROM {Table(database, table)} WHERE {where}")
            == $"{count}",
        $"the {table} has {count} rows where {where}", 60_000);

    private protected static async Task<HealthProblem> ProblemAsync(CcrRuntime ccr, string kind, string words = "")
    {
        HealthProblem? found = null;
        await Until.TrueAsync(
            async () => (found = (await ccr.Health.RefreshAsync(default)).Problems.SingleOrDefault(
                one => one.Kind == kind && one.Cause.Contains(words, StringComparison.Ordinal))) is not null,
            $"the report has {kind}: {words}", 60_000);
        return found!;
    }

    protected static Task IsHealthyAsync(CcrRuntime ccr) => Until.TrueAsync(
        async () => (await ccr.Health.RefreshAsync(default)).Problems.Count == 0, "there is no problem", 60_000);

    protected static async Task<long> ReadingAsync(CcrRuntime ccr, string name) =>
        (await ccr.Health.RefreshAsync(default)).Readings.Single(one => one.Name == name).Value;

    /// <summary>The worker hangs while it sends "1", and the transaction of "2" has committed only in orders.</summary>
    protected static async Task HoldCommitAsync(Worker worker, Db orders, Db stock)
    {
        worker.Write(1, orders, stock);
        await worker.AnswerAsync();
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        worker.Write(2, orders, stock);
        await held;
        await HasRowsAsync(orders, "outbox", 2);
    }

    /// <summary>Makes all rows old, waits until a sweep has passed them, and returns what has arrived.</summary>
    protected async Task<string[]> SweepAsync(Db database)
    {
        string outbox = Table(database, "outbox");
        await database.AskAsync($"""
            UPDATE {outbox} SET created_at = '2020-01-01', retry_at = NULL;
            INSERT INTO {outbox} (application, id, destination, headers, body, action, origin, created_at)
            SELECT application, 'swept', destination, headers, 'swept', '', origin, created_at FROM {outbox} LIMIT 1
            """);
        await HasRowsAsync(database, "outbox", 0, "id = 'swept'");
        return [.. Broker.Bodies.Except(["swept"])];
    }

    /// <summary>A replica whose log is in its first database.</summary>
    protected async Task<CcrRuntime> StartShopAsync(Broker broker, params Db[] databases)
    {
        IHost host = await StartReplicaAsync(
            DefaultsOf(databases),
            ccr => ccr.AddInbox(databases[0].Name).AddOutbox(databases[0].Name, _ => broker));
        return host.Services.GetRequiredService<CcrRuntime>();
    }

    /// <summary>A program that the test stops itself.</summary>
    protected Task<CcrRuntime> StartAloneAsync(Broker broker, Db database) =>
        StartAsync([database], ccr => ccr.UseName("shop").AddInbox(database.Name).AddOutbox(database.Name, broker));

    /// <summary>Runs "ccrctl messages", and returns its JSON if it succeeds.</summary>
    protected async Task<JsonNode?> CcrctlAsync(int code, Db database, params string[] arguments)
    {
        using StringWriter printed = new(), error = new();
        string[] store = ["--store", database.Text, "--kind", database.IsMariaDb ? "mysql" : "postgresql"];
        int actual = await CommandLine.RunAsync(
            ["messages", .. arguments, .. store, "--json"],
            new Terminal(printed, error, TextReader.Null, interactive: false), CancellationToken.None);
        Output.WriteLine($"{printed}{error}");
        Assert.Equal(code, actual);
        return code == 0 ? JsonNode.Parse(printed.ToString()) : null;
    }
}
