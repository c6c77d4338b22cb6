using System.Data.Common;
using System.Diagnostics;
using Ccr.Databases.Messages;
using Ccr.Databases.Testing;
using Ccr.Resources.Databases;
using Ccr.Sidecar.Tests.Services;
using Npgsql;

namespace Ccr.Sidecar.Tests.Messages;

/// <summary>The function ccr.send, and the delivery of its messages.</summary>
[Trait("Category", "Long")]
public sealed class SendingTests(Messaging apps, ITestOutputHelper output) : MessagingTest(apps, output)
{
    [Theory]
    [InlineData("shop")]
    [InlineData("billing")]
    [InlineData("depot")]
    public async Task Only_a_committed_message_arrives(string receiver)
    {
        string id = "";
        (await Shop.RunAsync(async work =>
        {
            await work.ScalarAsync($"SELECT ccr.send('{receiver}/dropped', '1')");
            throw new InvalidOperationException();
        })).AssertFailed();
        (await Shop.RunAsync(async work =>
        {
            await using DbConnection connection = await work.Open();
            await using (DbTransaction own = await connection.BeginTransactionAsync())
            {
                await RunAsync(connection, $"SELECT ccr.send('{receiver}/undone', '1')");
                await own.RollbackAsync();
            }

            id = await RunAsync(connection, $"SELECT ccr.send('{receiver}/kept?a=%20', '\"é😀\"')");
        })).AssertCommitted();

        await AssertRowsAsync(Receiver(receiver), "kept");
        Assert.Equal(new("kept", id, "\"é😀\"", "application/json"), Assert.Single(Deliveries));
    }

    [Fact]
    public async Task A_message_names_its_transaction_so_that_it_waits_for_all_databases()
    {
        await SqlAsync("""
            CREATE TABLE bound (destination text, action text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
                AS $$ BEGIN INSERT INTO public.bound VALUES (NEW.destination, NEW.action); RETURN NULL; END $$;
            CREATE TRIGGER note AFTER UPDATE ON ccr.outbox_jobs
                FOR EACH ROW WHEN (OLD.action = '' AND NEW.action <> '') EXECUTE FUNCTION note();
            CREATE TABLE sales (id text);
            CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql
                AS $$ BEGIN PERFORM ccr.send('billing/' || NEW.id, to_json(NEW)::text); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER announce AFTER INSERT ON sales INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION announce()
            """);
        (await Shop.RunAsync(async work =>
        {
            await work.ScalarAsync("INSERT INTO sales VALUES ('triggered')");
            await work.CallAsync("billing/call");
        })).AssertCommitted();

        await AssertRowsAsync(Billing, "call triggered");
        Assert.Equal("billing/triggered", await SqlAsync("SELECT string_agg(destination, ' ') FROM bound"));
        await SqlAsync("DROP TRIGGER note ON ccr.outbox_jobs");
    }

    [Fact]
    public async Task A_request_sends_unless_its_response_undoes_it()
    {
        Billing.Handler = async (work, http) =>
        {
            if (http.Request.Headers.ContainsKey("ccr-message"))
            {
                await ReceiveAsync(work, http);
                return;
            }

            await work.ScalarAsync($"SELECT ccr.send('billing/{App.IdOf(http)}', '1')");
            http.Response.StatusCode = App.IdOf(http) == "kept" ? 200 : 409;
        };
        (await Shop.RunAsync(async work =>
        {
            await work.InsertAsync("order");
            await work.SendAsync("POST", "billing/rejected");
            await work.CallAsync("billing/kept");
        })).AssertCommitted();

        await Until.TrueAsync(
            async () => await Billing.Server.ScalarAsync("SELECT count(*) FROM ccr.outbox_jobs", "billing") == "0"
                && !Deliveries.IsEmpty,
            "the message has arrived");
        Assert.Equal("kept", await Billing.RowsAsync());
    }

    [Fact]
    public async Task A_key_orders_the_messages_of_ordinary_sessions_and_of_transactions()
    {
        for (int i = 0; i < 12; i += 3)
        {
            await SqlAsync($"SELECT ccr.send('shop/{i}', '1', key => 'é')");
            (await Shop.RunAsync(work => work.ScalarAsync(
                $"SELECT ccr.send('billing/{i + 1}', '1', 'é'); SELECT ccr.send('shop/{i + 2}', '1', 'é')")))
                .AssertCommitted();
        }

        await UntilEmptyAsync();
        Assert.Equal(Enumerable.Range(0, 12).Select(i => $"{i}"), Deliveries.Select(one => one.Path));
    }

    [Fact]
    public async Task A_key_is_locked_until_the_commit_and_has_the_hash_of_the_outbox()
    {
        (await Shop.RunAsync(async work =>
        {
            await work.ScalarAsync("SELECT ccr.send('shop/first', '1', key => 'é')");
            string[] row = (await work.ScalarAsync("SELECT application || ' ' || key_hash FROM ccr.outbox_jobs"))
                .Split(' ');
            Assert.Equal($"{new JobTable(new PostgreSqlMessages(), row[0]).HashOf("é")}", row[1]);
            PostgresException error = await Assert.ThrowsAsync<PostgresException>(
                () => SqlAsync("SET LOCAL lock_timeout = 50; SELECT ccr.send('shop/second', '1', key => 'é')"));
            Assert.Equal("55P03", error.SqlState);
        })).AssertCommitted();

        await AssertRowsAsync(Shop, "first");
    }

    [Fact]
    public async Task A_delayed_message_waits_and_does_not_block_its_key()
    {
        Stopwatch watch = Stopwatch.StartNew();
        (await Shop.RunAsync(work => work.ScalarAsync("""
            SELECT ccr.send('shop/later', '1', key => 'k', not_before => clock_timestamp() + interval '4 s'),
                ccr.send('billing/later', '1', not_before => clock_timestamp() + interval '4 s');
            SELECT ccr.send('shop/now', 'a,b', key => 'k', content_type => 'text/csv')
            """))).AssertCommitted();

        await Until.TrueAsync(() => Deliveries.Count > 1, "a delayed message has arrived");
        Assert.InRange(watch.Elapsed.TotalSeconds, 4, 30);
        await AssertRowsAsync(Shop, "later now");
        Assert.Equal(["now text/csv", "later application/json", "later application/json"],
            Deliveries.Select(one => $"{one.Path} {one.ContentType}"));
    }

    [Fact]
    public async Task A_session_may_have_another_role_and_other_settings_and_a_lock()
    {
        await SqlAsync("CREATE ROLE tenant");
        (await Shop.RunAsync(async work =>
        {
            await using DbConnection connection = await work.Open();
            await RunAsync(connection, "SET ROLE tenant; SET search_path = ''; SET client_encoding = LATIN1");
            await RunAsync(connection, "SELECT pg_advisory_lock(7)");
            await RunAsync(connection, "SELECT ccr.send('shop/kept', '1', key => 'k')");
            await work.CallAsync("billing/call");
        })).AssertCommitted();

        await AssertRowsAsync(Shop, "kept");
    }

    [Theory]
    [InlineData("'shoop/a', '1'", "The receivers are: billing, depot, shop")]
    [InlineData("'shop', '1'", "NAME/PATH")]
    [InlineData("'shop/a b', '1'", "NAME/PATH")]
    [InlineData("'shop/a/../../b', '1'", "NAME/PATH")]
    [InlineData("'shop/%2e%2E%2fb', '1'", "NAME/PATH")]
    [InlineData("'shop/' || repeat('a', 200), '1'", "200 bytes")]
    [InlineData("'shop/a', NULL", "needs a destination and a body")]
    [InlineData("'shop/a', repeat('é', 524289)", "has 1048578 bytes")]
    [InlineData("'shop/a', '1', key => ''", "1 to 200 bytes")]
    [InlineData("'shop/a', '1', not_before => 'infinity'", "finite")]
    [InlineData("'shop/a', '1', content_type => 'a' || chr(10)", "content type")]
    public async Task A_wrong_value_gets_its_cause(string arguments, string cause)
    {
        PostgresException error =
            await Assert.ThrowsAsync<PostgresException>(() => SqlAsync($"SELECT ccr.send({arguments})"));

        Assert.Contains(cause, error.MessageText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_user_of_the_server_may_not_send()
    {
        await SqlAsync("CREATE ROLE stranger LOGIN");
        foreach (string call in (string[])["send('shop/a', '1')", "begin_call()", "end_call('k')", "bind_sent('', '')"])
        {
            PostgresException error = await Assert.ThrowsAsync<PostgresException>(
                () => Shop.Server.ExecuteAsync($"SELECT ccr.{call}", "shop", "stranger"));
            Assert.Contains("GRANT INSERT ON ccr.outbox_jobs TO stranger", error.MessageText, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_second_application_cannot_use_the_database()
    {
        Exception error = await Assert.ThrowsAsync<InvalidOperationException>(() => SidecarProcess.StartAsync(
            "other", $"Ccr:Databases:own:Connection={Shop.Server.TcpConnectionString("shop")}", "Sidecar:Messages=own",
            Deployment.Calling(Billing)[0]));

        Assert.Contains("Another application keeps its messages", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_of_the_database_sends_only_its_own_messages()
    {
        await Shop.Sidecar.KillAsync();
        await SqlAsync("SELECT ccr.send('billing/original', '1')");
        await using (PostgreSqlCluster copy = await Shop.Server.CopyAsync())
        {
            await copy.StartAsync();
            await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
                "shop", $"Ccr:Databases:own:Connection={copy.TcpConnectionString("shop")}", "Sidecar:Messages=own",
                Deployment.Calling(Billing)[0]);
            await copy.ExecuteAsync("SELECT ccr.send('billing/copy', '1')", "shop");
            await Until.TrueAsync(
                async () => await copy.ScalarAsync("SELECT count(*) FROM ccr.outbox_jobs", "shop") == "1",
                "a message has left");
            Assert.Equal("copy", await Billing.RowsAsync());
        }

        await Shop.Sidecar.StartAgainAsync();
        await AssertRowsAsync(Billing, "copy original");
    }

    [Theory]
    [InlineData("shop", 503, 0)]
    [InlineData("shop", 429, 0)]
    [InlineData("shop", 500, 2)]
    [InlineData("billing", 503, 0)]
    [InlineData("billing", 409, 2)]
    public async Task A_receiver_that_fails_and_then_works_takes_effect_once(string receiver, int status, int counted)
    {
        string attempts = "";
        Receiver(receiver).Handler = async (work, http) =>
        {
            attempts = await SqlAsync("SELECT attempts FROM ccr.outbox_jobs");
            await ReceiveAsync(work, http);
            http.Response.StatusCode = Deliveries.Count < 3 ? status : 204;
        };
        await SqlAsync($"SELECT ccr.send('{receiver}/once', '1')");

        await AssertRowsAsync(Receiver(receiver), "once");
        Assert.Equal((3, $"{counted}"), (Deliveries.Count, attempts));
    }

    [Fact]
    public async Task A_message_that_always_fails_becomes_a_dead_letter()
    {
        Shop.Handler = async (work, http) =>
        {
            await ReceiveAsync(work, http);
            http.Response.StatusCode = 302;
        };
        await SqlAsync("SELECT ccr.send('shop/never', '1')");

        await UntilAsync("SELECT count(*) FROM ccr.outbox_jobs WHERE dead AND error LIKE '%responded with 302%'", "1");
        Assert.Equal((5, ""), (Deliveries.Count, await Shop.RowsAsync()));
    }

    [Fact]
    public async Task A_handler_cannot_replace_the_transaction_that_has_taken_its_message()
    {
        Exception? refusal = null;
        Shop.Handler = async (work, http) =>
        {
            refusal = await Record.ExceptionAsync(() => work.ScalarAsync("BEGIN ISOLATION LEVEL SERIALIZABLE"));
            Shop.Handler = ReceiveAsync;
            http.Response.StatusCode = 500;
        };
        await SqlAsync("SELECT ccr.send('shop/once', '1')");

        await AssertRowsAsync(Shop, "once");
        Assert.Contains("isolation level", refusal?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_handler_s_watch_gets_the_outcome_of_each_attempt()
    {
        List<ProgramTransaction> watches = [];
        Shop.Handler = async (work, http) =>
        {
            watches.Add(await ProgramTransaction.BeginAsync(Shop.Sidecar, $$"""{"watch":"{{work.Token}}"}"""));
            http.Response.Headers[Work.Header] = "joined";
            http.Response.StatusCode = watches.Count == 1 ? 500 : 200;
        };
        await SqlAsync("SELECT ccr.send('shop/watched', '1')");
        await UntilEmptyAsync();

        Assert.Equal(
            ["failed", "committed"], (await Task.WhenAll(watches.Select(one => one.ReadAsync()))).Select(x => x.State));
        watches.ForEach(one => one.Dispose());
    }

    [Fact]
    public async Task A_kill_during_the_delivery_repeats_the_request_and_not_its_effect()
    {
        Shop.Handler = async (work, http) =>
        {
            await ReceiveAsync(work, http);
            Shop.Handler = ReceiveAsync;
            await Task.WhenAny(Task.Delay(Timeout.Infinite, http.RequestAborted));
        };
        await SqlAsync("SELECT ccr.send('shop/once', '1')");
        await Until.TrueAsync(() => !Deliveries.IsEmpty, "the handler runs");
        await Shop.Sidecar.KillAsync();
        await Shop.Sidecar.StartAgainAsync();

        await AssertRowsAsync(Shop, "once");
        Assert.Equal(2, Deliveries.Count);
    }

    [Fact]
    public async Task Only_a_delivery_has_the_header()
    {
        List<string> headers = [];
        Billing.Handler = (_, http) =>
        {
            headers.Add(string.Concat(http.Request.Headers.Keys.Where(name => name.EndsWith("message"))));
            return Task.CompletedTask;
        };
        using HttpRequestMessage outside = new(HttpMethod.Post, Billing.Url);
        outside.Headers.Add("ccr-message", "1");
        outside.Headers.Add("ccr_message", "1");
        (await SidecarApp.Http.SendAsync(outside)).Dispose();
        (await Shop.RunAsync(work =>
        {
            HttpRequestMessage call = work.Request("GET", "billing/call");
            call.Headers.Add("ccr-message", "1");
            return work.SendAsync(call);
        })).AssertCommitted();

        Assert.Equal(["", ""], headers);
    }

    private static async Task<string> RunAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return $"{await command.ExecuteScalarAsync()}";
    }
}
