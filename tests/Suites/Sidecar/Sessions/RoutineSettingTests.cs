using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests.Sessions;

/// <summary>A role or a setting that a routine has changed lasts as long as it does on a server.</summary>
[Trait("Category", "Integration")]
public sealed class RoutineSettingTests(Servers servers) : SidecarTest(servers)
{
    private const string State = "SELECT concat_ws('|', session_user, current_user, current_setting('TimeZone'), "
        + "current_setting('work_mem'), nullif(current_setting('ID.tenant', true), ''))";

    private const string Schema = """
        CREATE ROLE ID; CREATE TABLE ID_rows (tenant text); GRANT ALL ON ID_rows TO ID;
        CREATE POLICY own ON ID_rows USING (tenant = current_setting('ID.tenant'));
        CREATE FUNCTION ID_role() RETURNS text LANGUAGE sql AS $$ SELECT set_config('role', 'ID', false) $$;
        CREATE FUNCTION ID_local_role() RETURNS void LANGUAGE plpgsql AS $$ BEGIN SET LOCAL ROLE ID; END $$;
        CREATE FUNCTION ID_either(is_local bool) RETURNS text RETURN set_config('role', 'ID', is_local);
        CREATE PROCEDURE ID_user() LANGUAGE plpgsql AS $$ BEGIN SET SESSION AUTHORIZATION ID; END $$;
        CREATE FUNCTION ID_tenant(name text) RETURNS text RETURN set_config('ID.tenant', name, false);
        CREATE FUNCTION ID_outer(name text) RETURNS text LANGUAGE sql AS $$ SELECT ID_tenant(name) $$;
        CREATE FUNCTION ID_local(name text) RETURNS text RETURN set_config('ID.tenant', name, true);
        CREATE FUNCTION ID_any(key text, name text) RETURNS text RETURN set_config('ID.' || key, name, false);
        CREATE FUNCTION ID_memory() RETURNS text RETURN set_config('work_mem', '7MB', false);
        CREATE FUNCTION ID_trigger() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN SET LOCAL TimeZone = 'Asia/Tokyo'; RETURN NULL; END $$;
        CREATE TRIGGER zone AFTER INSERT ON ID_rows EXECUTE FUNCTION ID_trigger()
        """;

    /// <summary>Each test has a database without the routines of the others.</summary>
    public override async ValueTask DisposeAsync()
    {
        await Servers.First.ExecuteAsync(
            "DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT ALL ON SCHEMA public TO PUBLIC", "orders");
        await base.DisposeAsync();
    }

    /// <summary>In TURN, another connection works in the transaction.</summary>
    [Theory]
    [InlineData("SELECT ID_role()", "JOIN", "TURN", "LEAVE", "JOIN")]
    [InlineData("SELECT ID_either(false)", "JOIN", "RESET ROLE", "LEAVE")]
    [InlineData("CALL ID_user()", "JOIN", "TURN")]
    [InlineData("SELECT ID_outer('a'), ID_memory()", "JOIN", "TURN", "SELECT ID_tenant('b')", "TURN", "LEAVE")]
    [InlineData("SELECT ID_any('tenant', 'a')", "JOIN", "SELECT ID_any('tenant', 'b')", "TURN", "LEAVE")]
    [InlineData("SET ID.tenant = a", "JOIN", "LEAVE", "SELECT ID_tenant('')", "JOIN")]
    [InlineData("DO $$BEGIN SET ID.tenant = 'a'; END$$", "JOIN", "DO $$BEGIN SET ROLE ID; END$$", "TURN", "LEAVE")]
    [InlineData("JOIN", "SELECT ID_tenant('a'); SELECT ID_local('b')", "TURN")]
    [InlineData("JOIN", "PREPARE p AS SELECT ID_local_role()", "BEGIN", "EXECUTE p", "COMMIT")]
    [InlineData("JOIN", "CALL ID_user()", "TURN", "LEAVE")]
    [InlineData("JOIN", "BEGIN", "SELECT ID_local_role(), ID_local('a')", "COMMIT", "TURN")]
    [InlineData("JOIN", "SELECT ID_local_role()", "SELECT ID_tenant('a')", "SELECT ID_local('b')", "LEAVE")]
    [InlineData("JOIN", "BEGIN", "SELECT ID_tenant('a')", "SET LOCAL ID.tenant = b", "COMMIT", "TURN")]
    [InlineData("JOIN", "BEGIN", "SET LOCAL ID.tenant = b", "SELECT ID_tenant('a')", "COMMIT", "TURN")]
    [InlineData("JOIN", "BEGIN", "SELECT ID_role()", "ROLLBACK", "TURN", "SELECT ID_role(), 1/(random()*0)::int",
        "TURN")]
    [InlineData("JOIN", "BEGIN", "SELECT ID_tenant('a')", "SAVEPOINT a", "SELECT ID_role()", "ROLLBACK TO a", "COMMIT",
        "TURN")]
    [InlineData("JOIN", "SELECT ID_role()", "INSERT INTO ID_rows VALUES ('a')", "BEGIN",
        "INSERT INTO ID_rows VALUES ('b')", "COMMIT")]
    [InlineData("JOIN", "SELECT ID_role()", "RESET ROLE", "INSERT INTO ID_rows VALUES (ID_memory())", "TURN", "LEAVE")]
    public async Task A_connection_has_the_same_settings_as_on_a_server(params string[] statements)
    {
        await Servers.First.ExecuteAsync(Named(Schema), "orders");
        foreach (bool isParsed in (bool[])[false, true])
        {
            using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
            using RawDriver plain = await OpenAsync(Servers.First.Port), lent = await OpenAsync(Shop.PostgreSqlPort);
            foreach (string sql in statements.Select(Named))
            {
                if (sql == "TURN")
                {
                    Assert.Equal("ccr", await transaction.ExecuteAsync("orders", "SELECT current_user::text"));
                }
                else if (sql is "JOIN" or "LEAVE")
                {
                    string token = sql == "JOIN" ? transaction.Reply.Token! : "";
                    Assert.Equal("C:SET Z:I", await lent.QueryAsync($"SET ccr_transaction = '{token}'"));
                }
                else
                {
                    byte[] messages = isParsed ? [.. Extended(sql), .. Sync] : Query(sql);
                    Assert.Equal($"{sql} {await plain.SendAsync(messages)}", $"{sql} {await lent.SendAsync(messages)}");
                }

                Assert.Equal(
                    $"{sql} {await plain.ValueAsync(Named(State))}", $"{sql} {await lent.ValueAsync(Named(State))}");
            }

            Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        }
    }

    [Fact]
    public async Task A_change_that_may_be_local_fails_the_transaction()
    {
        await Servers.First.ExecuteAsync(Named(Schema), "orders");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");

        await driver.QueryAsync(Named("SELECT ID_either(true)"));

        Assert.Equal("E:0A000", await driver.ValueAsync("SELECT current_user"));
        Assert.Contains(
            "constant for is_local", (await transaction.SendAsync("commit")).Error, StringComparison.Ordinal);
    }

    private static Task<RawDriver> OpenAsync(int port) =>
        RawDriver.OpenAsync(port, Startup("user\0ccr\0database\0orders\0"));

    private string Named(string sql) => sql.Replace("ID", $"n{Id}", StringComparison.Ordinal);
}
