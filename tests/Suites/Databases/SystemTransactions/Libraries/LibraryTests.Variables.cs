using System.Data;
using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;
using Dapper;
using Microsoft.EntityFrameworkCore;
using MySqlConnector;

namespace Ccr.SystemTransactions.Tests;

/// <content>MySQL's user variables belong to the connection that has set them.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [InlineData("CALL enter_outer(@value)")]
    [InlineData("SELECT @tenant := @value")]
    [InlineData("SELECT @value INTO @tenant")]
    [InlineData("CALL copy_value(@value, @tenant)")]
    [InlineData("enter_outer")]
    public async Task Connections_to_MySQL_keep_the_variables_that_procedures_and_queries_set(string enter)
    {
        await using MySqlDataSource source = await WithProceduresAsync();
        XaDatabase stock = On(source);
        using TransactionScope scope = JoinedScope();
        DbConnection[] all = [stock.CreateConnection(), stock.CreateConnection(), stock.CreateConnection()];
        Array.ForEach(all, connection => connection.Open());
        CommandType type = enter == "enter_outer" ? CommandType.StoredProcedure : CommandType.Text;

        await all[0].ExecuteAsync(enter, new { value = "north" }, commandType: type);
        await all[1].ExecuteAsync(enter, new { value = "south" }, commandType: type);

        Assert.Equal(["north", "south", null], all.Select(one => one.ExecuteScalar<string>("SELECT @tenant")));
    }

    [Theory]
    [InlineData("SET @tenant = @value, time_zone = '+02:00'")]
    [InlineData("SET @tenant = CONCAT(@value)")]
    [InlineData("CALL enter_outer(@value)")]
    public async Task A_variable_from_before_the_scope_is_restored(string enter)
    {
        await using MySqlDataSource source = await WithProceduresAsync();
        await using DbConnection connection = On(source).CreateConnection();
        await connection.OpenAsync();
        await connection.ExecuteAsync(enter, new { value = "north" });
        using TransactionScope scope = JoinedScope();
        connection.EnlistTransaction(Transaction.Current);

        await connection.ExecuteAsync(InsertFirst);

        Assert.Equal("north", await connection.ExecuteScalarAsync<string>("SELECT @tenant"));
    }

    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_context_keeps_its_settings_in_a_later_scope_and_after_it(
        string database, Registration registration)
    {
        await using Rows context = ContextOf(database, registration);
        await context.Database.OpenConnectionAsync();
        await context.Database.ExecuteSqlRawAsync(database == "orders" ? "SET app.a = b" : "SET @a = 'b'");
        string query = $"SELECT {(database == "orders" ? "current_setting('app.a') AS \"Value\"" : "@a AS Value")}";
        using (Scope())
        {
            Assert.Equal(["b"], await context.Database.SqlQueryRaw<string>(query).ToListAsync());
        }

        Assert.Equal(["b"], await context.Database.SqlQueryRaw<string>(query).ToListAsync());
    }

    [Theory]
    [InlineData("User ID=caller;AllowUserVariables=true")] // the body is hidden from this user
    [InlineData("AllowUserVariables=false")]
    public async Task A_procedures_variable_stays_apart_with_any_login(string login)
    {
        await using MySqlDataSource source = await WithProceduresAsync(login);
        XaDatabase stock = On(source);
        using TransactionScope scope = JoinedScope();
        await using DbConnection north = stock.CreateConnection(), south = stock.CreateConnection();
        await north.OpenAsync();
        await south.OpenAsync();

        await north.ExecuteAsync("CALL enter_outer('north')");
        await south.ExecuteAsync("CALL enter_outer('south')");

        Assert.Equal("north", await north.ExecuteScalarAsync<string>("CALL show_tenant()"));
        Assert.Equal("south", await south.ExecuteScalarAsync<string>("CALL show_tenant()"));
    }

    [Fact]
    public async Task A_connection_that_sets_nothing_sends_no_query_for_settings()
    {
        await using MySqlDataSource source = await WithProceduresAsync();
        await using DbConnection connection = On(source).CreateConnection();
        int before = fixture.SentToStock("information_schema.routines");
        await connection.OpenAsync();
        await connection.ExecuteAsync("SELECT count(*) FROM t");
        using (JoinedScope())
        {
            connection.EnlistTransaction(Transaction.Current);
            await connection.ExecuteAsync($"{InsertFirst}; UPDATE t SET v = 2 WHERE id = {_rows[0]}");
            await connection.ExecuteAsync("CALL show_tenant()");
            await connection.CloseAsync(); // if it stays open, the call may have set something that must follow it
        }

        Assert.Equal(before, fixture.SentToStock("information_schema.routines"));
    }

    /// <summary>A new object, because each caches what its routines set.</summary>
    private XaDatabase On(MySqlDataSource source) => new("stock", source, fixture.Database("stock").Dialect);

    /// <summary>Tells which of the hosts in this process coordinates it.</summary>
    private TransactionScope JoinedScope()
    {
        TransactionScope scope = Scope();
        fixture.Ccr.Open("orders");
        return scope;
    }

    private async Task<MySqlDataSource> WithProceduresAsync(string login = "AllowUserVariables=true")
    {
        await using MySqlConnection root = new(fixture.Stock.ConnectionString(more: "AllowUserVariables=true"));
        await root.ExecuteAsync($"""
            CREATE PROCEDURE IF NOT EXISTS enter_inner(v text) BEGIN DECLARE n int; SET n = 1, @tenant = v; END;
            CREATE PROCEDURE IF NOT EXISTS enter_outer(value text) CALL enter_inner(value);
            CREATE PROCEDURE IF NOT EXISTS copy_value(v text, OUT copied text) SET copied = v;
            CREATE PROCEDURE IF NOT EXISTS show_tenant() SELECT @`tenant`;
            CREATE USER IF NOT EXISTS caller@localhost;
            GRANT EXECUTE ON test.* TO caller@localhost;
            GRANT {fixture.Stock.RequiredPrivileges} ON *.* TO caller@localhost;
            {(fixture.Stock.IsMySql ? "GRANT SELECT ON performance_schema.* TO caller@localhost" : "DO 1")}
            """);
        return new MySqlDataSource(fixture.Stock.ConnectionString(more: $"AutoEnlist=false;{login}"));
    }
}
