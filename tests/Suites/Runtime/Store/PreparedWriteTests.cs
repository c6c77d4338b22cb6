namespace Ccr.Runtime.Tests;

/// <summary>On a direct connection to PostgreSQL, the log is written by a prepared statement.</summary>
[Trait("Category", "Integration")]
public sealed class PreparedWriteTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    /// <summary>PostgreSQL changes to a generic plan after five executions.</summary>
    private const int Writes = 10;

    [Theory]
    [InlineData("NULL", Writes - 2, Writes)] // a snapshot can take the place of a write
    [InlineData("EXECUTE 'DEALLOCATE ALL'", 1, 1)]
    public async Task Each_write_is_durable_also_in_a_session_that_loses_statements(string afterWrite, int min, int max)
    {
        Db orders = await DatabaseAsync("orders");
        Owner owner = await ClaimAsync(StoreIn(orders));
        await orders.AskAsync($"""
            CREATE TABLE public.writes (query text, sync text);
            CREATE FUNCTION watch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                INSERT INTO public.writes VALUES (current_query(), current_setting('synchronous_commit'));
                SET synchronous_commit = off;
                {afterWrite};
                RETURN NULL;
            END $$;
            CREATE TRIGGER watch AFTER INSERT ON ccr.log FOR EACH ROW EXECUTE FUNCTION watch()
            """);
        ulong[] counters = [.. Enumerable.Range(1, Writes).Select(n => (ulong)n)];

        Array.ForEach(counters, owner.Commit);

        string prepared = await orders.AskAsync("SELECT count(*) FROM writes WHERE query LIKE '%$5%'");
        Assert.InRange(int.Parse(prepared, provider: null), min, max);
        Assert.Equal("on", await orders.AskAsync("SELECT string_agg(DISTINCT sync, ',') FROM writes"));
        owner.Dispose();
        Assert.Equal(counters, (await TakeOverAsync(owner.Slot.Node, StoreIn(orders))).Recovered.Order());
    }
}
