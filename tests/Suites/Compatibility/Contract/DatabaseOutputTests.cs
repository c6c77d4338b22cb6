using Ccr.Contract.Support;
using Ccr.Databases.Testing;

namespace Ccr.Contract;

/// <summary>Exit codes, columns and JSON fields of the commands that work on a node's databases.</summary>
[Needs("postgres")]
[Trait("Category", "Integration")]
public sealed class DatabaseOutputTests
{
    /// <summary>The name of a prepared branch that belongs to a lost log of the node.</summary>
    private const string Orphan = "ccr1/tokyo/c3.1/~/~/ASNFZ4mrze_-3LqYdlQyEA/3/i1";

    [Fact]
    public async Task Commands_for_databases_keep_their_output()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        using Scenario scenario = new();
        await scenario.StartNodeAsync("tokyo");
        string[] Tokyo(params string[] arguments) => scenario.At("tokyo", arguments);

        await scenario.RunAsync(
            "databases add", Tokyo("databases", "add", "orders", "--connection", cluster.ConnectionString(), "--json"));
        await scenario.RunAsync(
            "databases add, unknown kind", Tokyo("databases", "add", "x", "--connection", "x=1", "--kind", "nothing"));
        await scenario.ReadAsync("databases", Tokyo("databases"));
        await scenario.ReadAsync("databases list", Tokyo("databases", "list"));
        await scenario.ReadAsync("databases scan", Tokyo("databases", "scan"));

        await cluster.ExecuteAsync($"BEGIN; CREATE TABLE sales (id int); PREPARE TRANSACTION '{Orphan}'");
        await scenario.ReadAsync("orphans", Tokyo("orphans"));
        await scenario.RunAsync("resolve-orphan, not in the log", Tokyo("resolve-orphan", "orders", Orphan));
        await scenario.RunAsync(
            "resolve-orphan", Tokyo("resolve-orphan", "orders", Orphan, "--rollback", "--yes", "--i-know", "--json"));
        await scenario.RunAsync("databases remove", Tokyo("databases", "remove", "orders", "--json"));
        await scenario.RunAsync("databases remove, unknown", Tokyo("databases", "remove", "nothing"));

        scenario.Seen.AssertContract("databases.txt");
    }
}
