using Ccr.Resources.Xa;
using MySqlConnector;
using Npgsql;

namespace Ccr.Xa.Tests;

/// <summary>What a PostgreSQL role may do by its membership in others.</summary>
[Collection("PostgreSQL")]
public sealed class PostgreSqlRightsTests(PostgreSqlFixture db)
{
    [Fact]
    public async Task A_member_that_does_not_inherit_sees_no_other_sessions()
    {
        await db.Cluster.ExecuteAsync(
            "CREATE ROLE \"No heir\" LOGIN NOINHERIT; GRANT pg_read_all_stats TO \"No heir\"");
        await db.Cluster.ExecuteAsync("CREATE DATABASE heirless"); // other tests leave decisions in the shared one
        string advice = Assert.Single(await FindingsAsync()).Sentence;
        await db.Cluster.ExecuteAsync(advice.Split(": ")[^1]);
        Assert.Empty(await FindingsAsync());

        async Task<IReadOnlyList<RegistrationFinding>> FindingsAsync()
        {
            await using NpgsqlConnection one = new(
                db.Cluster.ConnectionString("heirless", "Username=No heir;Pooling=false"));
            await one.OpenAsync();
            return await PostgreSqlDialect.Instance.CheckAtRegistrationAsync(one, 10);
        }
    }

    /// <summary>A standby stops following a primary that has more of it.</summary>
    [Fact]
    public async Task More_prepared_transactions_are_asked_for_on_standbys_first()
    {
        await using NpgsqlConnection one = await db.OpenAsync("Pooling=false");
        RegistrationFinding finding = Assert.Single(
            await PostgreSqlDialect.Instance.CheckAtRegistrationAsync(one, branches: 1_000_000));
        Assert.Contains("max_prepared_transactions", finding.Sentence);
        Assert.Contains("on standbys first", finding.Sentence);
    }

    /// <summary>Otherwise it would be found out when a branch that waits for a decision has to be ended.</summary>
    [Fact]
    public async Task A_role_that_may_not_ask_a_deciding_database_is_refused_with_what_to_grant()
    {
        await db.Cluster.ExecuteAsync("CREATE DATABASE deciding; CREATE ROLE asker LOGIN IN ROLE pg_read_all_stats");
        await using NpgsqlConnection owner = await db.OpenAsync("Pooling=false", "deciding");
        await DecisionTable.OpenAsync(owner, "deciding");
        await using NpgsqlConnection asker = new(
            db.Cluster.ConnectionString("deciding", "Username=asker;Pooling=false"));
        await asker.OpenAsync();
        RegistrationFinding finding = Assert.Single(
            await PostgreSqlDialect.Instance.CheckAtRegistrationAsync(asker, 10));
        Assert.True(finding.Blocks);
        await owner.RunAsync(finding.Sentence[finding.Sentence.IndexOf("GRANT", StringComparison.Ordinal)..]);
        Assert.Empty(await PostgreSqlDialect.Instance.CheckAtRegistrationAsync(asker, 10));
        Assert.False(await DecisionTable.SettleAsync(asker, Guid.NewGuid()));
    }
}

/// <summary>What a user of MariaDB has by its roles.</summary>
[Collection("MariaDB")]
public sealed class MariaDbRightsTests(MariaDbFixture db)
{
    [Fact]
    public async Task Rights_that_come_by_a_role_count()
    {
        await db.Server.ExecuteAsync(
            $"CREATE ROLE recoverer; GRANT {db.Server.RequiredPrivileges}, {db.Server.KillPrivilege} ON *.* "
            + "TO recoverer; CREATE USER heir; GRANT recoverer TO heir; GRANT ALL ON test.* TO heir");
        Assert.Contains(await FindingsAsync(), f => f.Blocks && f.Sentence.Contains("PROCESS"));
        await db.Server.ExecuteAsync($"SET DEFAULT ROLE recoverer {(db.Server.IsMySql ? "TO" : "FOR")} heir");
        Assert.Empty(await FindingsAsync());

        async Task<IReadOnlyList<RegistrationFinding>> FindingsAsync()
        {
            await using MySqlConnection one = await db.OpenAsync(user: "heir");
            return await MySqlDialect.Instance.CheckAtRegistrationAsync(one, 10);
        }
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("GRANT SELECT, PROCESS ON *.* TO `ccr`@`%`", "SELECT PROCESS")]
    [InlineData("GRANT XA_RECOVER_ADMIN,CONNECTION_ADMIN ON *.* TO `ccr`@`%` WITH GRANT OPTION",
        "XA_RECOVER_ADMIN CONNECTION_ADMIN")]
    [InlineData("GRANT ALL PRIVILEGES ON `process`.* TO `ccr`@`%`", "")]
    [InlineData("GRANT `recoverer`@`%` TO `ccr`@`%`", "")]
    public void The_rights_of_a_grant_are_read(string grant, string rights) =>
        Assert.Equal(rights, string.Join(' ', MySqlDialect.RightsOf(grant)));
}
