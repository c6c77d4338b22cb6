using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Dapper;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A one-phase database always decides, and what it cannot decide for is rejected (ADR 0035).</summary>
public sealed class OnePhaseCommitTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task It_decides_in_any_order_and_callbacks_and_messages_follow()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        CcrRuntime ccr = await StartWithCartAsync([orders, stock], more => more.AddOutbox("orders", Broker));
        string? seen = null;

        await SaveAsync(ccr, 1, "orders", "cart", "stock");
        await SaveAsync(ccr, 2, "cart", "stock", "orders");
        await ccr.RunAsync(async cancel =>
        {
            await SendAsync(ccr, "sold");
            await (await ccr.OpenAsync("cart", cancel)).ExecuteAsync("INSERT INTO t VALUES (@id)", new { id = 3 });
            ccr.AfterCommit(() => seen = RowsOf(Cart));
        });
        await RejectedAsync(() => SaveAsync(ccr, 4, "stock", "cart"), "stock", "Open cart first");
        await orders.AskAsync("ALTER TABLE t ADD UNIQUE (id) INITIALLY DEFERRED; INSERT INTO t VALUES (5)");
        await Assert.ThrowsAsync<TransactionAbortedException>(() => SaveAsync(ccr, 5, "cart", "orders"));

        Assert.Equal(("1,2,3", "1,2,3"), (seen, RowsOf(Cart)));
        Assert.Equal("3", Ask(Cart, "SELECT count(*) FROM ccr_outcomes"));
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        await AssertEndedAsync(4, isThere: false, stock);
        await HasRowsAsync(orders, "outbox", 0);
        await IsHealthyAsync(ccr);
    }

    [Fact]
    public async Task A_program_without_other_databases_has_no_log_table_or_directory()
    {
        IHost host = await StartReplicaAsync(["Ccr:Application=shop", .. CartIn(Cart)]);

        await SaveAsync(CcrOf(host), 1, "cart");
        await CcrOf(host).RunAsync(async cancel => await InsertAsync(await CcrOf(host).OpenAsync("cart", cancel), 2));

        Assert.Equal("1,2", RowsOf(Cart));
        Assert.Equal("t", Ask(Cart, "SELECT group_concat(name) FROM sqlite_master WHERE type = 'table'"));
        Assert.Equal(("Healthy", ""), (await HealthAsync(host), CcrOf(host).NodeFolder));
        Assert.False(Directory.Exists(UsualRoot));
    }

    [Fact]
    public async Task What_cannot_be_atomic_is_rejected_when_it_joins()
    {
        Db orders = await DatabaseAsync("orders"), north = await DatabaseAsync("north");
        CcrRuntime ccr = await StartWithCartAsync([orders], more => more
            .AddPostgreSqlTenants((name, _) => Task.FromResult(name == "north" ? north.Text : null))
            .AddSqlite("audit", CreateFile("audit")).AddSqlite("prices", CreateFile("prices"), readOnly: true));
        XaDatabase source = ccr.Database("orders");
        XaDatabase named = new("named", source.Source, source.Dialect) { DecidedBy = source };

        await BothOrdersAsync(async () => await ccr.OpenAsync("audit"), "audit", "read-only");
        await BothOrdersAsync(async () => await ccr.AssistAsync(["orders"]), "orders", "Assist");
        await BothOrdersAsync(async () => await named.OpenAsync(), "named", "DecidedBy");
        await BothOrdersAsync(async () => await ccr.OpenAsync("north"), "north", "tenant", "two transactions");
        await InOrderAsync(WriteCartAsync, () => CcrAmbient.Action!.RequestContextAsync("billing"), "billing");
        await RejectedAsync(() => SaveAsync(ccr, 1, "cart", "prices"), "prices", "read-only");
        await ccr.RunAsync(async cancel =>
        {
            await (await ccr.OpenAsync("prices", cancel)).QueryAsync("SELECT * FROM t");
            await SaveAsync(ccr, 2, "cart", "orders");
            await (await ccr.OpenAsync("audit", BranchMode.ReadOnly, cancel)).QueryAsync("SELECT * FROM t");
        }, new() { IsolationLevel = System.Data.IsolationLevel.Serializable });
        await SaveAsync(ccr, 3, "audit");

        Assert.Equal("2", RowsOf(Cart));

        async Task WriteCartAsync() => await InsertAsync(await ccr.OpenAsync("cart"), 1);

        async Task BothOrdersAsync(Func<Task> other, params string[] words)
        {
            await InOrderAsync(WriteCartAsync, other, words);
            await InOrderAsync(other, WriteCartAsync, words);
        }

        static Task InOrderAsync(Func<Task> first, Func<Task> second, params string[] words) =>
            Assert.ThrowsAsync<TransactionAbortedException>(async () =>
            {
                using TransactionScope scope = Scope();
                Assert.Null(await Record.ExceptionAsync(first));
                await RejectedAsync(second, ["cart", .. words]);
                scope.Complete();
            });
    }

    [Fact]
    public async Task Setups_that_it_cannot_serve_say_so()
    {
        Db orders = await DatabaseAsync("orders");
        await using (CcrRuntime ccr = await StartAsync([orders], more => more.AddSqlite("cart", Cart).DecideInLog()))
        {
            await RejectedAsync(() => SaveAsync(ccr, 1, "orders", "cart"), "cart", "orders", "DecideInLog");
            await RejectedAsync(
                () => ccr.Client.RegisterDatabaseAsync(new("other", "sqlite", Cart)), "SQLite", "embedded manager");
            await SaveAsync(ccr, 2, "cart");
        }

        Action<CcrBuilder>[] wrong =
            [ccr => ccr.UseNode(NodeFolder), ccr => ccr.UseLogInDatabase("Cart"), ccr => ccr.AddInbox("cart")];
        foreach (Action<CcrBuilder> more in wrong)
        {
            Exception error = await Assert.ThrowsAsync<OptionsValidationException>(
                () => CcrRuntime.StartAsync(ccr => more(ccr.AddSqlite("cart", Cart))));
            Assert.StartsWith("'cart' is a", error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_transaction_that_has_ended_in_sqlite_is_not_continued()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartWithCartAsync([orders]);
        string[] endings =
        [
            "INSERT OR ROLLBACK INTO t VALUES (1)", "ROLLBACK", "COMMIT", "ROLLBACK; INSERT INTO t VALUES (7)",
            $"{Hidden}COMMIT", $"{Hidden}ROLLBACK; INSERT INTO t VALUES (7)",
            $"{Hidden}ROLLBACK; BEGIN; INSERT INTO t VALUES (8)",
        ];
        foreach (string ending in endings)
        {
            await EndEarlyAsync(ccr, ending, continues: true);
            await EndEarlyAsync(ccr, ending, continues: false);
        }

        await SaveAsync(ccr, 3, "orders", "cart");

        Assert.Equal(("3", "1"), (RowsOf(Cart), Ask(Cart, "SELECT count(*) FROM ccr_outcomes")));
        await AssertEndedAsync(1, isThere: false, orders);
    }

    [Fact]
    public async Task Sql_that_would_end_the_transaction_of_one_phase_postgresql_is_not_executed()
    {
        Db orders = await DatabaseAsync("orders"), cart = await DatabaseAsync("cart");
        await using CcrRuntime ccr = await StartAsync([orders], more => more.AddOnePhasePostgreSql("cart", cart.Text));

        string[] endings =
            ["ROLLBACK", "commit", "SELECT ';'; /* */ End", "ROLLBACK AND CHAIN", "/* a /* b */ c */ COMMIT"];
        foreach (string ending in endings)
        {
            await EndEarlyAsync(ccr, ending, continues: true);
            await EndEarlyAsync(ccr, ending, continues: false);
        }

        await SellAsync(
            ccr, isAssisted: false, 3, [orders, cart],
            "SAVEPOINT s; ROLLBACK WORK TO s; DO $$ BEGIN NULL; END $$; SELECT '; COMMIT'; -- ; ABORT\n");

        Assert.Equal("3", await cart.AskAsync("SELECT string_agg(id::text, ',') FROM t"));
        await AssertEndedAsync(1, isThere: false, orders);
    }

    [Fact]
    public async Task Any_data_source_takes_part_and_a_commit_that_Ccr_misses_is_reported_as_damage()
    {
        Db orders = await DatabaseAsync("orders"), cart = await DatabaseAsync("cart");
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(cart.Text); // it would enlist by itself
        await using CcrRuntime ccr = await StartAsync([orders], more => more.AddDatabase("cart", source, new Plain()));
        const string Block = @"SELECT E'\''; "; // in an unknown engine, Ccr takes the rest for a literal
        int damaged = 0;
        ccr.Transactions.Damaged += (_, _) => Interlocked.Increment(ref damaged);

        await EndEarlyAsync(ccr, "COMMIT", continues: true);
        await EndEarlyAsync(ccr, $"{Block}ROLLBACK; BEGIN", continues: true);
        await EndEarlyAsync(ccr, $"{Block}ROLLBACK", continues: false);
        await AssertEndedAsync(1, isThere: false, orders, cart);
        await EndEarlyAsync(ccr, $"{Block}COMMIT", continues: true);
        await EndEarlyAsync(ccr, $"{Block}COMMIT", continues: false);
        await SaveAsync(ccr, 3, "orders", "cart");

        Assert.Equal(2, damaged);
        await AssertEndedAsync(1, isThere: false, orders);
        await AssertEndedAsync(2, isThere: false, cart);
        await AssertEndedAsync(3, isThere: true, orders, cart);
    }

    [Fact]
    public async Task A_database_that_may_lose_commits_is_reported_and_commits_only_alone()
    {
        Db orders = await DatabaseAsync("orders"), cart = await DatabaseAsync("cart");
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(cart.Text);
        Plain dialect = new() { Objection = "Commits are delayed." };
        await using CcrRuntime ccr = await StartAsync([orders], more => more.AddDatabase("cart", source, dialect));

        await SaveAsync(ccr, 1, "cart");
        await RejectedAsync(() => SaveAsync(ccr, 2, "cart", "orders"), "cart", "orders", dialect.Objection);
        await RejectedAsync(() => SaveAsync(ccr, 2, "orders", "cart"), "cart", "orders", dialect.Objection);

        await ProblemAsync(ccr, ProblemKinds.CheckFailed, dialect.Objection);
        Assert.Equal(["cart"], Seen.Values(1700, "Name"));
        cart.Gate.Shut();
        await ProblemAsync(ccr, ProblemKinds.DatabaseUnreachable, "cart");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task PostgreSql_without_prepared_transactions_decides_and_holds_the_log()
    {
        await using PostgreSqlCluster hosted = await PostgreSqlCluster.StartNewAsync("max_prepared_transactions=0");
        Db cart = await DatabaseAsync("cart", cluster: hosted), orders = await DatabaseAsync("orders");
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        CcrRuntime ccr = CcrOf(
            await StartReplicaAsync(DefaultsOf(orders, stock), more => more.AddOnePhasePostgreSql("cart", cart.Text)));

        await SaveAsync(ccr, 1, "orders", "cart", "stock");
        Task lost = cart.Gate.LoseAnswerAsync(cart.Deciding);
        await SaveAsync(ccr, 2, "cart", "orders", "stock");
        await lost;
        cart.Gate.Open();
        await cart.AskAsync("DROP TABLE ccr.decisions");
        await Assert.ThrowsAsync<TransactionAbortedException>(() => SaveAsync(ccr, 3, "orders", "cart", "stock"));
        await SaveAsync(ccr, 4, "orders", "cart", "stock");

        Assert.Equal(["the database cart"], Stores);
        Assert.Empty(Seen.Lines("max_prepared_transactions is 0"));
        for (int row = 1; row <= 4; row++)
        {
            await AssertEndedAsync(row, isThere: row != 3, cart, orders, stock);
        }
    }

    private static Task<TransactionAbortedException> EndEarlyAsync(CcrRuntime ccr, string ending, bool continues) =>
        Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = Scope();
            Assert.Null(await Record.ExceptionAsync(() => SaveAsync(ccr, 1, "orders", "cart")));
            DbConnection cart = await ccr.OpenAsync("cart");
            _ = await Record.ExceptionAsync(() => ExecuteAsync(cart, ending));
            if (continues)
            {
                Assert.NotNull(await Record.ExceptionAsync(() => InsertAsync(cart, 2)));
            }

            scope.Complete();
        });

    private sealed class Plain : DecisionDialect
    {
        public override string Product => "PostgreSQL";

        public override string TransactionIdQuery => "SELECT txid_current()";

        public string? Objection { get; init; }

        public override Task<string?> CheckAsync(DbConnection connection, CancellationToken cancellation) =>
            Task.FromResult(Objection);
    }
}
