using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.SystemTransactions;

namespace Ccr.Runtime.Tests;

/// <summary>A cleanup job rolls a prepared branch back while its transaction commits.</summary>
[Trait("Category", "Integration")]
[Trait("Servers", "MariaDB")]
public sealed class DamagedCommitTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private const string Prepared = "FROM pg_prepared_xacts WHERE database = current_database()";

    private const string CommitWaitsForLock = """
        CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER hold AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hold();
        SELECT pg_advisory_lock(7)
        """;

    [Fact]
    public async Task RunAsync_throws_and_runs_neither_a_retry_nor_a_callback()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await using DbConnection holder = await ccr.Database("orders").Source.OpenConnectionAsync();
        await ExecuteAsync(holder, CommitWaitsForLock);
        int attempts = 0, callbacks = 0;
        AtomicActionId? id = null;
        ccr.Transactions.Damaged += (_, damaged) => id = damaged.Action;
        Task sale = ccr.RunAsync(
            async cancel =>
            {
                attempts++;
                ccr.AfterCommit(() => callbacks++);
                await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
                await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
            },
            new CcrRunOptions { ShouldRetry = (_, _) => true });
        await Until.TrueAsync(async () => await stock.AskAsync($"SELECT count(*) {Prepared}") == "1", "it prepares");

        await stock.AskAsync($"ROLLBACK PREPARED '{await stock.AskAsync($"SELECT gid {Prepared}")}'");
        await ExecuteAsync(holder, "SELECT pg_advisory_unlock(7)");

        CcrDamageException error = await Assert.ThrowsAsync<CcrDamageException>(() => sale);
        Damage damage = Assert.Single(error.Damages);
        Assert.Contains("stock", damage.Text, StringComparison.Ordinal);
        Assert.Equal((1, 0), (attempts, callbacks));
        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM t"));
        Assert.Equal("0", await stock.AskAsync("SELECT count(*) FROM t"));

        // A scope asks like this after a lost response, or a hazard. It must not wait for ever.
        CcrOutcomeUnknownException? told = null;
        await new ScopeOutcomeQuery(ccr.Transactions, id!).AskAsync("", unknown => told = unknown)
            .AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Contains(damage.Text, told!.Message, StringComparison.Ordinal);
    }
}
