using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using MySql.Data.MySqlClient;

namespace Ccr.Runtime.Tests;

/// <summary>Where MySQL differs from MariaDB: logins, privileges, temporary tables, and Oracle's driver.</summary>
[Trait("Category", "Integration")]
[Trait("Servers", "MariaDB")] // It starts its own MySQL, so the repeated run would add nothing.
[Needs(CondaServers.MySql)]
public sealed class MySqlServerTests(Servers servers, ITestOutputHelper output)
    : TwoDatabasesTest(servers, output), IAsyncLifetime
{
    private MariaDbInstance _server = null!;
    private TcpProxy _gate = null!;
    private Db _orders = null!, _stock = null!;

    /// <summary>With TLS, which is the default of both drivers.</summary>
    private string Login => $"Server=127.0.0.1;Port={_server.Port};Database=test;User ID=shop;Password=example";

    public async ValueTask InitializeAsync()
    {
        _server = await MariaDbInstance.StartMySqlAsync();
        _gate = new TcpProxy(_server.Port);
        _orders = await DatabaseAsync("orders");
        _stock = new Db("stock", IsMariaDb: true, "test", _gate, sql => _server.ScalarAsync(sql))
        {
            User = "shop;Password=example;AllowPublicKeyRetrieval=true",
        };
        await _stock.AskAsync("""
            CREATE TABLE t (id int); CREATE USER shop IDENTIFIED WITH caching_sha2_password BY 'example';
            GRANT ALL ON test.* TO shop; GRANT PROCESS, XA_RECOVER_ADMIN ON *.* TO shop
            """);
    }

    public async ValueTask DisposeAsync()
    {
        _gate.Dispose();
        await _server.DisposeAsync();
        Dispose();
    }

    /// <summary>A restart empties the server's cache of passwords, so recovery needs the full login.</summary>
    [Fact]
    public async Task A_user_with_a_password_commits_and_recovers_after_kills_of_the_program_and_the_server()
    {
        await using Worker worker = await StartWorkerAsync(_orders, _stock);
        await worker.WarmUpAsync(_orders, _stock);
        Task held = _gate.SwallowAsync(_stock.SecondPhase);
        worker.Write(1, _orders, _stock);
        await held;
        await Until.TrueAsync(() => _orders.HasAsync(1), "the first commit");
        await worker.KillAsync();
        await _server.KillAsync();
        await _server.StartAsync();
        _gate.Open();
        Assert.True(await _stock.HasPreparedAsync());

        await using (await StartAsync([_orders, _stock]))
        {
            await AssertEndedAsync(1, isThere: true, _orders, _stock);
        }

        await _stock.AskAsync("FLUSH PRIVILEGES");
        await using CcrRuntime ccr =
            await StartAsync([_orders], ccr => ccr.UseLog($"{Folder}/tls").AddMySql("stock", Login));
        await WriteAsync(ccr, 2, _stock, _orders);
        await AssertEndedAsync(2, isThere: true, _orders, _stock);
    }

    [Fact]
    public async Task A_user_without_XA_RECOVER_ADMIN_is_told_to_grant_it()
    {
        await _stock.AskAsync("REVOKE XA_RECOVER_ADMIN ON *.* FROM shop");
        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => StartAsync([_stock]));
        Assert.Contains("GRANT XA_RECOVER_ADMIN", refused.Message);
        Assert.Empty(Seen.Lines("check your data"));

        await using MySqlConnector.MySqlConnection connection = new(Login);
        await connection.OpenAsync(CancellationToken.None);
        Refusal scan = MySqlDialect.Instance.Translate(
            await Assert.ThrowsAnyAsync<Exception>(() => MySqlDialect.Instance.ScanAsync(connection)));
        Assert.Equal(RefusalCode.NotPermitted, scan.Code);
        Assert.Contains("GRANT XA_RECOVER_ADMIN", scan.Text);
    }

    [Fact]
    public async Task MySql_Data_is_rejected_until_its_source_does_not_enlist()
    {
        await using CcrRuntime ccr = await StartAsync([_orders, _stock]);
        CcrTransactions With(string setting) => new(ccr.Client,
        [
            ccr.Database("orders"),
            new XaDatabase(
                "stock", MySqlClientFactory.Instance.CreateDataSource(Login + setting), MySqlDialect.Instance),
        ]);
        Assert.Contains("set AutoEnlist=false", Assert.Throws<ArgumentException>(() => With("")).Message);

        await using CcrTransactions transactions = With(";AutoEnlist=false");
        using (TransactionScope scope = Scope())
        {
            await InsertAsync(await transactions.OpenAsync("orders"), 1);
            await InsertAsync(await transactions.OpenAsync("stock"), 1);
            scope.Complete();
        }

        await AssertEndedAsync(1, isThere: true, _orders, _stock);
    }

    [Fact]
    public async Task A_temporary_table_is_rejected_with_the_cause_and_nothing_is_committed()
    {
        await using CcrRuntime ccr = await StartAsync([_orders, _stock]);
        using (Scope())
        {
            await InsertAsync(await ccr.OpenAsync("orders"), 1);
            DbConnection stock = await ccr.OpenAsync("stock");
            await InsertAsync(stock, 1);
            DbException rejected = await Assert.ThrowsAnyAsync<DbException>(
                () => ExecuteAsync(stock, "CREATE TEMPORARY TABLE mine (id int)"));
            Assert.Contains("Temporary tables cannot be accessed inside XA transactions", rejected.Message);
        }

        await AssertEndedAsync(1, isThere: false, _orders, _stock);
    }
}
