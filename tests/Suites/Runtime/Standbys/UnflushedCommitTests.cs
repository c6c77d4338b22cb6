namespace Ccr.Runtime.Tests;

/// <summary>The server has synchronous_commit=off, and flushes by itself only every ten seconds.</summary>
[Trait("Category", "Integration")]
public sealed class UnflushedCommitTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    [Fact]
    public async Task A_message_an_acknowledgement_and_a_callback_follow_a_flush()
    {
        await using PostgreSqlCluster server =
            await PostgreSqlCluster.StartOrdinaryAsync("synchronous_commit=off", "wal_writer_delay=10s", "fsync=off");
        Db orders = await DatabaseAsync("orders", cluster: server);
        await using CcrRuntime ccr = await StartAloneAsync(Broker, orders);

        // A trigger that runs at the commit sees the setting with which the transaction commits.
        await orders.AskAsync("""
            CREATE TABLE levels (id int, level text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                INSERT INTO levels VALUES (NEW.id, current_setting('synchronous_commit')); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER note AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()
            """);
        await SellAsync(1, () => SendAsync(ccr, "sold"));
        await SellAsync(2, () => ccr.Inbox.TryAddAsync("billing", "paid").AsTask());
        await SellAsync(3, () => Task.Run(() => ccr.AfterCommit(() => Output.WriteLine("called"))));
        await SellAsync(4, () => Task.CompletedTask);

        Assert.Equal("on on on off", await orders.AskAsync("SELECT string_agg(level, ' ' ORDER BY id) FROM levels"));
        await server.KillAsync();
        await server.StartAsync();
        Assert.Equal("3", await orders.AskAsync("SELECT count(*) FROM t WHERE id < 4"));

        Task SellAsync(int row, Func<Task> then) => ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("orders", cancel), row);
            await then();
        });
    }
}
