using Ccr.Contract.Support;
using Ccr.Databases.Testing;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Contract;

/// <summary>Exit codes, columns and JSON fields of the commands that read a log store, in its format 1.</summary>
[Needs("postgres")]
[Trait("Category", "Integration")]
public sealed class StoreOutputTests
{
    private const string Tables = """
        CREATE SCHEMA ccr;
        CREATE TABLE ccr.slots (
            node text PRIMARY KEY, application text, format int, log_id text, epoch bigint, mark bigint,
            position bigint, first_position bigint, beat bigint, status text, origin text, owner text, direct int,
            resources text, takeovers text, state text);
        CREATE TABLE ccr.log (node text, position bigint, batch bytea);
        CREATE ROLE reader LOGIN; CREATE ROLE stranger LOGIN;
        GRANT USAGE ON SCHEMA ccr TO reader; GRANT SELECT ON ccr.slots, ccr.log TO reader
        """;

    private static readonly ManagerIdentity s_slot = new(NodeName.Parse("shop-r1"), new LogIdentity(7), 3);
    private static readonly AeTitle s_title = AeTitle.Of(s_slot.Node);
    private static readonly BranchId s_branch = new(s_title, Suffix.OfCounter(3, 1));

    [Fact]
    public async Task Commands_for_a_store_keep_their_output()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        using Scenario scenario = new();
        string[] As(string user, params string[] arguments) =>
            [.. arguments, "--store", cluster.ConnectionString(more: $"Username={user}")];
        string[] Read(params string[] arguments) => As("reader", arguments);

        await scenario.RunAsync("status, no tables", As("ccr", "status"));
        await FillAsync(cluster);
        await scenario.RunAsync("status, denied", As("stranger", "status"));
        await scenario.RunAsync("status, unknown slot", Read("status", "--slot", "shop-r9"));
        Assert.Contains(
            "shop-r1\ttaken\t00000000000000aa\tgone\t3\t2\t1\t", await scenario.RunAsync("status", Read("status")),
            StringComparison.Ordinal);
        await cluster.ExecuteAsync("UPDATE ccr.slots SET status = 'unfinished', resources = 'orders=--ab'");
        await scenario.ReadAsync("status", Read("status"));
        await scenario.ReadAsync("orphans, not scanned", Read("orphans"));
        await cluster.ExecuteAsync("UPDATE ccr.slots SET resources = ''");
        await scenario.ReadAsync("list", Read("list"));
        await scenario.ReadAsync("log verify", Read("log", "verify"));
        await scenario.RunAsync("log dump", Read("log", "dump", "--json"));
        await scenario.RunAsync("orphans", Read("orphans", "--json"));
        Assert.Equal(
            ["the log says", "commit", "in doubt: node shop-r1 decides", "no commit record"],
            (await scenario.RunAsync("orphans", Read("orphans"))).Trim().Split('\n').Select(l => l.Split('\t')[^1]));

        await cluster.ExecuteAsync("UPDATE ccr.slots SET position = 2");
        await scenario.RunAsync("list, a batch is missing", Read("list"));
        await cluster.ExecuteAsync("UPDATE ccr.slots SET position = 1; UPDATE ccr.log SET batch = batch || '\\x30'");
        await scenario.RunAsync("log verify, a record is cut", Read("log", "verify"));
        await cluster.ExecuteAsync("UPDATE ccr.slots SET format = 1000");
        await scenario.RunAsync("list, a later format", Read("list"));

        scenario.Seen.AssertContract("store.txt");
    }

    private static AtomicActionId Action(ulong counter) => new(s_title, Suffix.OfCounter(3, counter));

    /// <summary>A dead owner's three prepared transactions: committed, in doubt, and without a record.</summary>
    private static async Task FillAsync(PostgreSqlCluster cluster)
    {
        BerWriter batch = new();
        ServerBranch[] branches = [new("orders", s_branch)];
        new LogRecord(s_slot.Log, 1, new EpochRecord(s_slot, 2)).Write(batch);
        new LogRecord(s_slot.Log, 2, new LogCommit(Action(1), null, null, [], branches)).Write(batch);
        new LogRecord(s_slot.Log, 3, new LogReady(Action(2), s_branch, s_slot, "", [], branches)).Write(batch);
        await cluster.ExecuteAsync($"""
            {Tables};
            INSERT INTO ccr.slots VALUES (
                'shop-r1', 'shop', 1, '{s_slot.Log}', 3, 5, 1, 1, 9, 'taken', '', '00000000000000aa', 1, '', '', '');
            INSERT INTO ccr.log VALUES ('shop-r1', 1, decode('{Convert.ToHexString(batch.Written)}', 'hex'))
            """);
        for (ulong counter = 1; counter <= 3; counter++)
        {
            await cluster.ExecuteAsync($"BEGIN; PREPARE TRANSACTION '{new XaName(Action(counter), s_branch, s_slot)}'");
        }
    }
}
