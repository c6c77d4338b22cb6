using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Xa.Tests;

/// <summary>A statement that prepares or commits is never cancelled: its connection is closed.</summary>
[Collection("PostgreSQL")]
public sealed class CommitWaitTests(PostgreSqlFixture db)
{
    private const string Waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    private static readonly PostgreSqlDialect Dialect = PostgreSqlDialect.Instance;

    [Fact]
    [Trait("Category", "Integration")]
    public async Task After_a_timeout_or_a_cancellation_the_outcome_is_unknown_and_the_server_still_waits()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync("synchronous_standby_names=none");
        await using NpgsqlConnection timed = await BeginAsync(cluster, "a", 3);
        await using NpgsqlConnection cancelled = await BeginAsync(cluster, "b", 0);
        using CancellationTokenSource cancel = new();

        Task<OnePhaseResult> commit =
            Task.Run(() => Dialect.CommitOnePhaseAsync(timed, "a", use: new DriverUse(Blocks: true, false)));
        Task<PrepareResult> prepare = Dialect.PrepareAsync(cancelled, "b", cancel: cancel.Token);
        await Until.TrueAsync(async () => await cluster.ScalarAsync(Waiting) == "2", "both wait");
        await cancel.CancelAsync();

        Assert.Equal((OnePhaseOutcome.Unknown, BranchVote.Unknown), ((await commit).Outcome, (await prepare).Vote));
        Assert.IsType<TimeoutException>((await commit).Exception);
        Assert.Equal("2", await cluster.ScalarAsync(Waiting));
    }

    [Fact]
    public async Task Later_commands_of_the_connection_keep_their_timeout()
    {
        await using NpgsqlConnection one = await db.OpenAsync("Command Timeout=77");
        string name = db.NewName();
        await Dialect.BeginAsync(one, name);
        await one.RunAsync("SELECT 1");

        Assert.Equal(BranchVote.NoChange, (await Dialect.PrepareAsync(one, name)).Vote);

        await using NpgsqlCommand command = one.CreateCommand();
        await using NpgsqlBatch batch = one.CreateBatch();
        Assert.Equal((77, 77), (command.CommandTimeout, batch.Timeout));
    }

    private static async Task<NpgsqlConnection> BeginAsync(PostgreSqlCluster cluster, string name, int seconds)
    {
        NpgsqlConnection connection = new(cluster.ConnectionString(more: $"Pooling=false;Command Timeout={seconds}"));
        await connection.OpenAsync();
        await Dialect.BeginAsync(connection, name);
        await connection.RunAsync($"CREATE TABLE {name} (i int)");
        return connection;
    }
}
