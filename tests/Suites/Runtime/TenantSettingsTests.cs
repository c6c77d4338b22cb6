using System.Data.Common;
using Ccr.Client;
using Dapper;

namespace Ccr.Runtime.Tests;

/// <summary>No setting passes to another connection, or outlasts the transaction that it is local to.</summary>
[Trait("Category", "Long")]
public sealed class TenantSettingsTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Who = "SELECT current_schema || '/' || current_user || '/' || current_setting('TimeZone') "
        + "|| '/' || coalesce(current_setting('app.tenant', true), '')";

    private const string Schema = """
        CREATE SCHEMA north CREATE TABLE audit (id int); CREATE SCHEMA south CREATE TABLE audit (id int);
        CREATE TABLE public.audit (id int); CREATE TABLE public.audited (id int);
        GRANT ALL ON SCHEMA north TO PUBLIC;
        CREATE VIEW tenant AS SELECT current_setting('app.tenant', true);
        CREATE FUNCTION enter(v text) RETURNS text RETURN set_config('app.tenant', v, true);
        CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN INSERT INTO audit VALUES (NEW.id); RETURN NULL; END $$;
        CREATE CONSTRAINT TRIGGER late AFTER INSERT ON audited INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION audit()
        """;

    private static readonly string[] Kinds = ["created", "lent", "managed"];

    private static readonly string[] Changes =
    [
        "SET search_path = north", "SET ROLE pg_monitor", "SET SESSION AUTHORIZATION pg_monitor",
        "SET TIME ZONE 'Asia/Tokyo'", "SELECT set_config('app.tenant', 'north', false)",
    ];

    private static readonly string[] LocalChanges =
    [
        "SET LOCAL search_path = north", "SET LOCAL ROLE pg_monitor", "SELECT set_config('app.tenant', 'north', true)",
        "SELECT enter('north')", "DO $$ BEGIN SET LOCAL app.tenant = north; END $$",
    ];

    private Db _orders = null!;

    [Theory]
    [InlineData("created")]
    [InlineData("lent")]
    public async Task Each_kind_of_connection_starts_afresh_after_a_closed_one(string first)
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();
        string? defaults = await DefaultsAsync(ccr);

        foreach ((string change, string next) in Changes.SelectMany(_ => Kinds, (change, next) => (change, next)))
        {
            await ccr.RunAsync(async _ =>
            {
                Assert.NotEqual(defaults, await AskAsync(ccr, first, change, Who));
                Assert.Equal((change, next, defaults), (change, next, await AskAsync(ccr, next, Who)));
            });
        }
    }

    [Fact]
    public async Task A_connection_that_is_opened_again_keeps_only_its_local_values()
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();

        await ccr.RunAsync(async _ =>
        {
            await using DbConnection north = ccr.CreateConnection("orders"), south = ccr.CreateConnection("orders");
            await north.ExecuteAsync("SET search_path = north; SET LOCAL app.tenant = north");
            await south.ExecuteAsync("SET LOCAL app.tenant = south");

            Assert.Matches("^public/.*/north$", await north.ExecuteScalarAsync<string>(Who));
        });
    }

    [Fact]
    public async Task In_MariaDB_a_closed_connection_keeps_its_variable_to_itself()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders", isMariaDb: true)]);

        await ccr.RunAsync(async _ =>
        {
            await using DbConnection first = ccr.CreateConnection("orders");
            await first.ExecuteAsync("SET @@session.time_zone = '+09:00'");

            Assert.Equal("SYSTEM", await AskAsync(ccr, "created", "SELECT @@time_zone"));
            Assert.Equal("SYSTEM", await AskAsync(ccr, "managed", "SELECT @@time_zone"));
            Assert.Equal("+09:00", await first.ExecuteScalarAsync<string>("SELECT @@time_zone"));
        });
    }

    [Theory]
    [InlineData("created", true)]
    [InlineData("created", false)]
    [InlineData("managed", true)]
    [InlineData("managed", false)]
    public async Task A_local_value_ends_with_BeginTransaction(string kind, bool commits)
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();
        string? defaults = await DefaultsAsync(ccr);

        foreach (string change in LocalChanges)
        {
            await ccr.RunAsync(async cancel =>
            {
                await using DbConnection connection = await OpenAsync(ccr, kind);
                await using (DbTransaction own = await connection.BeginTransactionAsync(cancel))
                {
                    await connection.ExecuteAsync(change);
                    Assert.NotEqual(defaults, await connection.ExecuteScalarAsync<string>(Who));
                    await (commits ? own.CommitAsync(cancel) : own.RollbackAsync(cancel));
                }

                Assert.Equal(defaults, await connection.ExecuteScalarAsync<string>(Who));
                foreach (string next in Kinds)
                {
                    Assert.Equal((change, next, defaults), (change, next, await AskAsync(ccr, next, Who)));
                }
            });
        }
    }

    [Theory]
    [InlineData("created")]
    [InlineData("managed")]
    public async Task The_end_of_BeginTransaction_brings_the_lasting_value_back(string kind)
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();
        (string Steps, string Tenant)[] programs =
        [
            ("SET a, begin, LOCAL b, commit", "a"), ("LOCAL a, begin, LOCAL b, commit", "a"),
            ("begin, SET a, LOCAL b, commit", "a"), ("begin, LOCAL a, SET b, commit", "b"),
            ("SET a, begin, SET b, LOCAL c, rollback", "a"), ("begin, LOCAL a, commit, begin, LOCAL b, commit", ""),
        ];

        foreach ((string steps, string tenant) in programs)
        {
            await ccr.RunAsync(async cancel =>
            {
                await using DbConnection connection = await OpenAsync(ccr, kind);
                DbTransaction? own = null;
                foreach (string step in steps.Split(", "))
                {
                    own = step == "begin" ? await connection.BeginTransactionAsync(cancel) : own;
                    await (step.Split(' ') switch
                    {
                        ["begin"] => Task.CompletedTask,
                        ["commit"] => own!.CommitAsync(cancel),
                        ["rollback"] => own!.RollbackAsync(cancel),
                        var set => connection.ExecuteAsync($"SET {set[0].Replace("SET", "")} app.tenant = {set[1]}"),
                    });
                }

                Assert.Equal((steps, tenant), (steps, await connection.ExecuteScalarAsync<string>("TABLE tenant")));
            });
        }
    }

    [Fact]
    public async Task The_rollback_of_RunInSavepointAsync_undoes_a_default()
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();

        await ccr.RunAsync(async cancel =>
        {
            await AskAsync(ccr, "managed", "SET LOCAL app.tenant = north");
            await Assert.ThrowsAnyAsync<DbException>(() => ccr.RunInSavepointAsync(
                async _ =>
                {
                    await AskAsync(ccr, "managed", "SET LOCAL app.tenant = south");
                    await AskAsync(ccr, "created", "SELECT 1 / 0");
                },
                cancel));

            Assert.Equal("north", await AskAsync(ccr, "created", "TABLE tenant"));
            Assert.Equal("north", await AskAsync(ccr, "managed", "TABLE tenant"));
        });
    }

    [Theory]
    [InlineData("created", "north", "created")]
    [InlineData("created", "public", "created")]
    [InlineData("created", "public", "lent")]
    [InlineData("lent", "north", "lent")]
    [InlineData("managed", "north", "created")]
    public async Task A_deferred_trigger_has_the_settings_of_its_write(string writer, string schema, string other)
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();

        await ccr.RunAsync(async _ =>
        {
            await AskAsync(
                ccr, writer, schema == "public" ? "SELECT 1" : $"SET search_path = {schema}",
                "INSERT INTO public.audited VALUES (1)");
            await AskAsync(ccr, other, "SET search_path = south", "INSERT INTO public.t VALUES (1)");
        });

        Assert.Equal(schema, await AuditsAsync());
    }

    [Fact]
    public async Task A_deferred_trigger_has_the_local_values_of_its_transaction()
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();

        await ccr.RunAsync(async cancel =>
        {
            await using DbConnection connection = await OpenAsync(ccr, "created");
            await using DbTransaction own = await connection.BeginTransactionAsync(cancel);
            await connection.ExecuteAsync("SET LOCAL search_path = north; INSERT INTO public.audited VALUES (1)");
            await own.CommitAsync(cancel);
        });

        Assert.Equal("north", await AuditsAsync());
    }

    [Theory]
    [InlineData("never", "")]
    [InlineData("last", "")]
    [InlineData("first", "north,south")]
    public async Task Deferred_triggers_of_two_tenants_must_be_made_immediate_first(string when, string audits)
    {
        await using CcrRuntime ccr = await StartWithSchemasAsync();

        Exception? error = await Record.ExceptionAsync(() => ccr.RunAsync(async _ =>
        {
            await AskAsync(ccr, "managed", when == "first" ? "SET CONSTRAINTS ALL IMMEDIATE" : "SELECT 1");
            await AskAsync(ccr, "created", "SET search_path = north", "INSERT INTO public.audited VALUES (1)");
            await AskAsync(ccr, "created", "SET search_path = south", "INSERT INTO public.audited VALUES (2)");
            await AskAsync(ccr, "managed", when == "last" ? "SET CONSTRAINTS ALL IMMEDIATE" : "SELECT 1");
        }));

        Assert.Equal(audits is "", error?.Message.Contains("SET CONSTRAINTS ALL IMMEDIATE") == true);
        Assert.False(error is not null && TransientErrors.IsTransient(error));
        Assert.Equal(audits, await AuditsAsync());
    }

    private static async Task<DbConnection> OpenAsync(CcrRuntime ccr, string kind)
    {
        DbConnection connection = kind switch
        {
            "lent" => ccr.OpenNpgsql("orders"),
            "managed" => await ccr.OpenAsync("orders"),
            _ => ccr.CreateConnection("orders"),
        };
        if (kind == "created")
        {
            await connection.OpenAsync();
        }

        return connection;
    }

    /// <summary>Executes the statements on a new connection, and returns the value of the last.</summary>
    private static async Task<string?> AskAsync(CcrRuntime ccr, string kind, params string[] statements)
    {
        await using DbConnection connection = await OpenAsync(ccr, kind);
        string? value = null;
        foreach (string sql in statements)
        {
            value = await connection.ExecuteScalarAsync<string>(sql);
        }

        return value;
    }

    private static Task<string?> DefaultsAsync(CcrRuntime ccr) => AskAsync(ccr, "created", Who);

    private Task<string> AuditsAsync() => _orders.AskAsync("""
        SELECT string_agg(name, ',' ORDER BY name) FROM (SELECT 'north' FROM north.audit
            UNION ALL SELECT 'south' FROM south.audit UNION ALL SELECT 'public' FROM public.audit) AS found (name)
        """);

    private async Task<CcrRuntime> StartWithSchemasAsync()
    {
        _orders = await DatabaseAsync("orders");
        await _orders.AskAsync(Schema);
        return await StartAsync([_orders]);
    }
}
