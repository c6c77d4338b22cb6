using Ccr.Resources.Databases;

namespace Ccr.Runtime.Tests;

/// <summary>What the proof of a clean switchover assumes of PostgreSQL's object IDs.</summary>
[Trait("Category", "Integration")]
public sealed class OidReservationTests
{
    [Theory]
    [InlineData("1.5/16400/13000/1/150000/1", 24_576)] // no checkpoint since initdb
    [InlineData("1.5/20000/20000/1/150000/1", 28_192)] // the first ID after a clean start
    [InlineData("1.5/28191/28192/1/150000/1", 28_192)]
    [InlineData("1.5/40000/28192/1/180001/1", 44_576)]
    [InlineData("1.5/40000/28192/1/190000/1", 0)] // the size of a block is not known
    [InlineData("1.5/20000/28192/2/150000/1", 0)] // the checkpoint is of another timeline
    [InlineData("1.5/16400/4294967000/1/150000/1", 0)] // a wraparound
    public void The_end_of_a_block_is_known_only_where_it_is_certain(string result, long end) =>
        Assert.Equal(end, OidReservation.Parse(result, timeline: 1)!.End);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    [Trait("Servers", "All")]
    public async Task A_standby_assigns_a_reserved_id_only_after_a_clean_stop(bool isClean)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        await primary.ExecuteAsync("CREATE TABLE t (id int)");
        OidReservation reserved = await ReadAsync(primary);
        await primary.ExecuteAsync("CHECKPOINT");
        Assert.Equal(reserved.End, (await ReadAsync(primary)).End);

        await (isClean ? primary.StopAsync() : primary.KillAsync());
        await standby.DisconnectAsync();
        await standby.FailOverAsync();

        long next = (await ReadAsync(primary)).Assigned;
        Assert.Equal(isClean ? reserved.Assigned + 2 : reserved.End, next);
        Assert.Equal(isClean, reserved.Contains(next));
        Assert.Equal("0", await primary.ScalarAsync("SELECT count(*) FROM pg_largeobject_metadata"));
    }

    private static async Task<OidReservation> ReadAsync(PostgreSqlCluster server) =>
        OidReservation.Parse(await server.ScalarAsync(OidReservation.Query), timeline: 1)!;
}
