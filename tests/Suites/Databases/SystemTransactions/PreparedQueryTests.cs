using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

public sealed class PreparedQueryTests(ScopeFixture fixture) : IClassFixture<ScopeFixture>
{
    [Fact]
    public async Task Behind_a_pooler_the_database_may_be_made_anew()
    {
        await MakeAsync();
        await using PgBouncer pooler = await PgBouncer.StartAsync(fixture.Orders);
        await using NpgsqlDataSource source =
            NpgsqlDataSource.Create(pooler.ConnectionString("Database=moved;Enlist=false"));
        using PreparedQuery question =
            new(new XaDatabase("moved", source, PostgreSqlDialect.Instance), TimeProvider.System);
        Assert.Equal(1, await CountAsync(question));

        await fixture.Orders.ExecuteAsync("DROP DATABASE moved WITH (FORCE)");
        await MakeAsync();
        await Until.TrueAsync(() => IsServedAsync(source), "the pooler has found the new database");

        Assert.Equal(1, await CountAsync(question));
    }

    [Fact]
    public async Task The_server_is_asked_once_for_the_timeline_that_the_notes_hold()
    {
        const string Asked = "pg_walfile_name(pg_current_wal_insert_lsn";

        // A hosted server has no timeline, and logs the query once more with its error.
        (string timeline, int lines) = HostedPostgreSql.IsUsed ? ("0", 2) : ("+1", 1);
        int before = ScopeFixture.Logged(fixture.Orders, Asked);
        await using NpgsqlDataSource source = await DecidingAsync();
        using PreparedQuery question = new(Orders(source), TimeProvider.System);
        for (int i = 0; i < 3; i++)
        {
            AssistedVote vote = new(Guid.NewGuid(), connections: 1, isDecidedHere: true);
            AssistedRound round = new([vote]);
            await fixture.Orders.ExecuteAsync(
                $"BEGIN; CREATE TABLE made (i int); PREPARE TRANSACTION '{vote.Name}/1'");
            question.Propose(round);
            question.Decide(round);
            await fixture.Orders.ExecuteAsync($"ROLLBACK PREPARED '{vote.Name}/1'");

            ulong number = Assert.Single(vote.Found["orders"]);
            Assert.Equal($"pid={timeline};xid={number}", vote.NoteOf("orders", number).ToString());
        }

        Assert.Equal(before + lines, ScopeFixture.Logged(fixture.Orders, Asked));
    }

    [Fact]
    public async Task Of_a_round_those_scopes_are_decided_whose_branches_are_there()
    {
        await using NpgsqlDataSource source = await DecidingAsync();
        using PreparedQuery question = new(Orders(source), TimeProvider.System);
        AssistedVote whole = new(Guid.NewGuid(), connections: 1, isDecidedHere: true);
        AssistedVote broken = new(Guid.NewGuid(), connections: 1, isDecidedHere: true);
        AssistedRound round = new([whole, broken]);
        await fixture.Orders.ExecuteAsync(
            $"BEGIN; CREATE TABLE made (i int); PREPARE TRANSACTION '{whole.Name}/1'");

        question.Propose(round);
        question.Decide(round);

        await fixture.Orders.ExecuteAsync($"ROLLBACK PREPARED '{whole.Name}/1'");
        Assert.Equal(AssistedDecision.Committed, whole.Decision);
        Assert.Equal(AssistedDecision.Refused, broken.Decision);
        await using NpgsqlConnection other = await source.OpenConnectionAsync();
        Assert.True(await DecisionTable.SettleAsync(other, whole.Action));
        Assert.False(await DecisionTable.SettleAsync(other, broken.Action));
    }

    [Fact]
    public async Task A_proposal_of_a_process_that_is_stopped_does_not_stand_in_the_managers_way()
    {
        await using NpgsqlDataSource source = await DecidingAsync();
        using PreparedQuery question =
            new(Orders(source), TimeProvider.System) { ProposalMax = TimeSpan.FromMilliseconds(50) };
        AssistedVote vote = new(Guid.NewGuid(), connections: 0, isDecidedHere: true);
        AssistedRound round = new([vote]);

        question.Propose(round);
        await using NpgsqlConnection manager = await source.OpenConnectionAsync();
        Assert.False(await DecisionTable.SettleAsync(manager, vote.Action));

        Assert.ThrowsAny<NpgsqlException>(() => question.Decide(round));
        Assert.Equal(AssistedDecision.Unknown, vote.Decision);
    }

    private static XaDatabase Orders(NpgsqlDataSource source) => new("orders", source, PostgreSqlDialect.Instance);

    private async Task<NpgsqlDataSource> DecidingAsync()
    {
        NpgsqlDataSource source = NpgsqlDataSource.Create(fixture.Orders.ConnectionString(more: "Enlist=false"));
        await using NpgsqlConnection connection = await source.OpenConnectionAsync();
        await DecisionTable.OpenAsync(connection, "orders");
        return source;
    }

    private static async Task<bool> IsServedAsync(NpgsqlDataSource source)
    {
        try
        {
            await using NpgsqlConnection other = await source.OpenConnectionAsync();
            await other.RunAsync("SELECT 1");
            return true;
        }
        catch (NpgsqlException)
        {
            return false;
        }
    }

    private Task MakeAsync() => fixture.Orders.ExecuteAsync("CREATE DATABASE moved");

    /// <summary>How many branches the question finds, where one is prepared.</summary>
    private async Task<int> CountAsync(PreparedQuery question)
    {
        AssistedVote vote = new(Guid.NewGuid(), connections: 1, isDecidedHere: false);
        string name = $"{vote.Name}/1";
        await fixture.Orders.ExecuteAsync(
            $"BEGIN; CREATE TABLE made (i int); PREPARE TRANSACTION '{name}'", "moved");
        question.Ask(new AssistedRound([vote]));
        await fixture.Orders.ExecuteAsync($"ROLLBACK PREPARED '{name}'", "moved");
        return vote.Found["moved"].Count;
    }
}
