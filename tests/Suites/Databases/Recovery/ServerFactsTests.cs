using System.Data.Common;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using MySqlConnector;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>The identities that are computed from a server's facts equal those that the SQL of 0.3.0 reads.</summary>
[Trait("Category", "Integration")]
public sealed class ServerFactsTests
{
    private const string Address = "db/1/orders";

    [Fact]
    public async Task PostgreSql_has_the_released_identities()
    {
        const string From = "FROM pg_control_system(), pg_database d WHERE datname = current_database()";
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await using NpgsqlConnection connection = new(server.TcpConnectionString());
        await connection.OpenAsync();
        Task<string> Released(string parts) => server.ScalarAsync($"SELECT concat_ws('/', {parts}) {From}");

        ServerFacts facts = await PostgreSqlFacts.Query.ReadAsync(connection, default);

        Assert.Equal(await Released("system_identifier, d.oid, current_setting('port')"), facts.Identity);
        Assert.Equal(await Released("system_identifier, d.oid"), ServerFacts.WithoutPort(facts.Identity));
        Assert.Equal(
            await Released("system_identifier, d.oid, 7, current_setting('port')"), facts.IdentityOfTables("7"));
        Assert.Equal(
            Fingerprint.Of(await Released("system_identifier, current_database()"), $"{server.Port}", Address),
            facts.PlaceAt(Address));
        Assert.Equal("", facts.Machine);
        await AssertListedAsync(PostgreSqlFacts.Query, connection, facts);
    }

    [Fact]
    public async Task MariaDb_and_MySql_have_the_released_identities()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        await server.ExecuteAsync("CREATE DATABASE `Bücher`");
        await using MySqlConnection connection = new(server.TcpConnectionString("Bücher"));
        await connection.OpenAsync();
        Task<string> Released(string parts) => server.ScalarAsync($"SELECT CONCAT_WS('/', {parts})", "Bücher");

        ServerFacts facts = await MySqlFacts.Query.ReadAsync(connection, default);

        Assert.Equal(await Released("@@server_id, /*!50700 @@server_uuid, */ @@port, HEX(DATABASE())"), facts.Identity);
        Assert.Equal(
            await Released($"@@server_{(server.IsMySql ? "uuid" : "id")}, @@port, HEX(DATABASE()), 7"),
            facts.IdentityOfTables("7"));
        Assert.Equal(
            Fingerprint.Of(
                await Released("HEX(DATABASE())"), await Released("CONCAT(@@hostname, ':', @@port)"), Address),
            facts.PlaceAt(Address));
        Assert.Equal(await Released("@@hostname"), facts.Machine);
        await AssertListedAsync(MySqlFacts.Query, connection, facts);
    }

    private static async Task AssertListedAsync(FactsQuery query, DbConnection connection, ServerFacts own)
    {
        List<ServerFacts> all = await query.ReadAllAsync(connection, default);
        Assert.Contains(own, all);
        Assert.All(all, other => Assert.Equal(own.PlaceAt(Address), other.Beside(own.Name).PlaceAt(Address)));
    }
}
