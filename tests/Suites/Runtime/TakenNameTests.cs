using System.Data.Common;
using System.Transactions;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A database already has a name that a transaction needs, as when a copy of the log has given it.</summary>
[Trait("Category", "Integration")]
public sealed class TakenNameTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private const string IsCopy = "is an old copy";

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task A_decision_that_is_already_committed_stops_the_manager(bool isMariaDb, bool usesNode)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        using IHost? node = usesNode ? await StartNodeAsync() : null;
        await using CcrRuntime ccr = await (usesNode ? UseNodeAsync(orders, stock) : StartAsync([orders, stock]));
        await WarmUpAsync(ccr, orders, stock);

        CcrOutcome outcome = await WithRowAsync(ccr, orders, stock, isCommitted: true);

        Assert.Contains("another copy of the log has committed", outcome.Refusal?.Text);
        await AssertEndedAsync(1, isThere: false, orders, stock);
        Assert.NotEmpty(Seen.Lines(IsCopy));
        Assert.Contains(IsCopy, node?.Services.GetRequiredService<CcrManagerService>().Failure ?? IsCopy);
        await Assert.ThrowsAnyAsync<CcrException>(() => WriteAsync(ccr, 2, orders, stock));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rollback_by_recovery_stops_nothing(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);

        CcrOutcome outcome = await WithRowAsync(ccr, orders, stock, isCommitted: false);

        Assert.StartsWith("orders: Recovery rolled the transaction back", outcome.Refusal?.Text);
        await WriteAsync(ccr, 2, orders, stock);
        Assert.Empty(Seen.Lines(IsCopy));
    }

    [Fact]
    public async Task An_assisted_decision_that_is_already_committed_stops_the_manager()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await DecidesAsync(ccr, isAssisted: true, [orders, stock]);
        // The row appears when the transaction is about to write its own.
        await orders.AskAsync("""
            CREATE FUNCTION other_copy() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                INSERT INTO ccr.decisions SELECT NEW.*; RETURN NEW; END $$;
            CREATE TRIGGER other_copy BEFORE INSERT ON ccr.decisions FOR EACH ROW
                WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION other_copy()
            """);

        Exception aborted = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => SellAsync(ccr, isAssisted: true, 1, [orders, stock]));

        Assert.Contains("another copy of the log has committed", aborted.ToString());
        Assert.NotEmpty(Seen.Lines(IsCopy));
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Theory]
    [InlineData("CREATE TABLE once (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)")]
    [InlineData("""
        CREATE TABLE once (id int);
        CREATE FUNCTION twice() RETURNS trigger LANGUAGE plpgsql
            AS $$ BEGIN RAISE unique_violation USING MESSAGE = 'once_id_key'; END $$;
        CREATE CONSTRAINT TRIGGER late AFTER INSERT ON once INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION twice()
        """)]
    public async Task A_deferred_constraint_of_the_application_is_reported_as_what_it_is(string schema)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await orders.AskAsync(schema);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        await using AtomicAction action = await ccr.Client.BeginAsync();
        await ExecuteAsync(await action.OpenAsync(ccr.Database("orders")), "INSERT INTO once VALUES (1), (1)");
        await InsertAsync(await action.OpenAsync(ccr.Database("stock")), 1);

        Refusal why = (await action.TransCloseAsync()).Refusal!;

        Assert.Contains("once_id_key", why.Text);
        Assert.False(CcrRetry.IsPassing(why));
        await WriteAsync(ccr, 2, orders, stock);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_branch_that_is_already_prepared_stops_the_manager_unless_it_is_of_another_role(bool isOther)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await stock.AskAsync($"CREATE ROLE {stock.Own}");
        await using CcrRuntime ccr = await StartAsync([orders, stock], ccr => ccr.DecideInLog());
        await using AtomicAction action = await ccr.Client.BeginAsync();
        await InsertAsync(await action.OpenAsync(ccr.Database("orders")), 1);
        await InsertAsync(await action.OpenAsync(ccr.Database("stock")), 1);
        string name = new XaName(action.Id, action.Find("stock")!.Branch, action.Manager).ToGid();
        await stock.AskAsync($"{(isOther ? $"SET ROLE {stock.Own};" : "")} BEGIN; PREPARE TRANSACTION '{name}'");

        CcrOutcome outcome = await action.TransCloseAsync();

        Assert.Contains(name, outcome.Refusal?.Text);
        Assert.Equal(isOther, Seen.Lines(IsCopy).Length == 0);
        await AssertEndedAsync(1, isThere: false, orders);
        if (isOther)
        {
            await WriteAsync(ccr, 2, orders, stock);
            await EndAsync(stock, name);
        }
        else
        {
            await stock.AskAsync($"ROLLBACK PREPARED '{name}'"); // the copy's branch was left alone
        }
    }

    [Fact]
    public async Task A_MariaDB_branch_that_is_already_begun_stops_the_manager()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock], ccr => ccr.DecideInLog());
        await using AtomicAction action = await ccr.Client.BeginAsync();
        BranchId next = new(action.NewBranch().Initiator, Suffix.OfInteger(2));
        await using DbConnection copy = new MySqlConnector.MySqlConnection($"{stock.Text};Pooling=false");
        await copy.OpenAsync();
        await ExecuteAsync(copy, $"XA START {MySqlDialect.Instance.NativeName(new(action.Id, next, action.Manager))}");

        CcrRefusedException refused =
            await Assert.ThrowsAsync<CcrRefusedException>(async () => await action.OpenAsync(ccr.Database("stock")));

        Assert.Contains("another copy of the log has the branch", refused.Message);
        Assert.NotEmpty(Seen.Lines(IsCopy));
    }

    /// <summary>The manager may roll it back first, because the name is that of an action which is over.</summary>
    private static async Task EndAsync(Db stock, string name) => await Until.TrueAsync(
        async () => await Record.ExceptionAsync(() => stock.AskAsync($"ROLLBACK PREPARED '{name}'")) is null
            || !await stock.HasPreparedAsync(),
        "the branch is ended");

    /// <summary>Commits a transaction for which the deciding database already has a row.</summary>
    private static async Task<CcrOutcome> WithRowAsync(CcrRuntime ccr, Db orders, Db stock, bool isCommitted)
    {
        await using AtomicAction action = await ccr.Client.BeginAsync();
        await InsertAsync(await action.OpenAsync(ccr.Database("orders")), 1);
        await InsertAsync(await action.OpenAsync(ccr.Database("stock")), 1);
        string row = $"'{AssistedName.For(action.Manager, action.Id)}', {isCommitted}";
        await orders.AskAsync(orders.IsMariaDb
            ? $"INSERT INTO ccr_decisions (action, committed, at) VALUES ({row}, UTC_TIMESTAMP())"
            : $"INSERT INTO ccr.decisions (action, committed, forced) VALUES ({row}, '')");
        return await action.TransCloseAsync();
    }

    private Task<CcrRuntime> UseNodeAsync(Db orders, Db stock) => CcrRuntime.StartAsync(ccr => ccr.UseNode(NodeFolder)
        .UseLoggerFactory(Seen).AddPostgreSql("orders", orders.Text).AddPostgreSql("stock", stock.Text));
}
