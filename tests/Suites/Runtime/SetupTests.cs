using System.Data.Common;
using System.Transactions;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Setup by the habits of .NET: data sources, the container, and a DBA's script.</summary>
public sealed class SetupTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task A_registered_data_source_keeps_its_setup_and_stays_the_programs_own()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using Observer driver = new();
        await using NpgsqlDataSource source = new NpgsqlDataSourceBuilder(orders.Text).UseLoggerFactory(driver)
            .UsePhysicalConnectionInitializer(
                opened => opened.Execute("SELECT 'initialized'"),
                opened => opened.ExecuteAsync("SELECT 'initialized'")).Build();
        using (IHost host = HostOf(services => services.AddSingleton(source).AddCcr((container, ccr) => ccr
            .AddPostgreSql("orders", container.GetRequiredService<NpgsqlDataSource>())
            .AddPostgreSql("stock", stock.Text))))
        {
            await host.StartAsync();
            CcrRuntime ccr = host.Services.GetRequiredService<CcrRuntime>();
            await WarmUpAsync(ccr, orders, stock);
            await WriteAsync(ccr, 1, stock, orders);
            await AssertEndedAsync(1, isThere: true, orders, stock);
            Assert.StartsWith("ccr ", await ccr.RunAsync(async cancel =>
                await (await ccr.OpenAsync("orders", cancel)).ExecuteScalarAsync<string>("SHOW application_name")));
            Assert.NotEmpty(driver.Lines("SELECT 'initialized'"));
            Assert.Empty(driver.Lines("ccr.slots")); // the heartbeat stays out of the program's log
            await host.StopAsync();
        }

        await using NpgsqlConnection own = await source.OpenConnectionAsync();
        Assert.Equal("", await own.ExecuteScalarAsync<string>("SHOW application_name"));
    }

    [Fact]
    public async Task A_data_source_with_a_password_gives_it_to_Ccr()
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create("Host=db.invalid;Username=me;Password=secret");
        Assert.Contains("Password=secret", new CcrBuilder().AddPostgreSql("orders", source).Databases[0].Connection);
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_MySQL_data_source_keeps_its_password_provider_also_for_the_log()
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true), stock = await DatabaseAsync("stock");
        await orders.AskAsync($"CREATE USER {orders.Own} IDENTIFIED BY 'token'; GRANT ALL ON *.* TO {orders.Own}");
        await using MySqlDataSource source = new MySqlDataSourceBuilder((orders with { User = orders.Own }).Text)
            .UsePeriodicPasswordProvider((_, _) => new("token"), TimeSpan.FromHours(1), TimeSpan.FromSeconds(1))
            .Build();
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            ccr => ccr.UseLoggerFactory(Seen).AddMariaDb("orders", source).AddPostgreSql("stock", stock.Text));

        await WriteAsync(ccr, 1, stock, orders);

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM ccr_slots"));
    }

    [Fact]
    public async Task A_context_names_its_database_and_a_result_can_roll_back()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using IHost host = HostOf(services => services
            .AddCcr(ccr => ccr.AddPostgreSql("orders", orders.Text).AddPostgreSql("stock", stock.Text))
            .AddDbContextFactory<DbContext>(options => options.UseNpgsql().UseCcr("orders")));
        await host.StartAsync();
        CcrRuntime ccr = host.Services.GetRequiredService<CcrRuntime>();
        ICcrRunner runner = host.Services.GetRequiredService<ICcrRunner>();
        List<int> committed = [];
        CcrRunOptions always = new() { ShouldRetry = (_, _) => true };

        Assert.Equal(409, await runner.RunAsync(_ => SellAsync(409), status => status < 400, always));
        Assert.Equal(201, await runner.RunAsync(_ => SellAsync(201), status => status < 400));
        await Assert.ThrowsAsync<TransactionAbortedException>(() => ccr.RunAsync(
            async cancel => Assert.Equal(404, await ccr.RunAsync(_ => SellAsync(404), _ => false, cancel))));

        Assert.Equal([201], committed);
        await AssertEndedAsync(201, isThere: true, orders, stock);
        await AssertEndedAsync(409, isThere: false, orders, stock);
        await AssertEndedAsync(404, isThere: false, orders, stock);
        await host.StopAsync();

        async Task<int> SellAsync(int status)
        {
            await using DbContext context =
                await host.Services.GetRequiredService<IDbContextFactory<DbContext>>().CreateDbContextAsync();
            await context.Database.ExecuteSqlAsync($"INSERT INTO t VALUES ({status})");
            await InsertAsync(await ccr.OpenAsync("stock"), status);
            runner.AfterCommit(() => committed.Add(status));
            return status;
        }
    }

    [Fact]
    public void A_name_without_a_container_or_without_Ccr_says_what_is_missing()
    {
        Assert.Contains("ccr.Database(\"orders\")", Assert.Throws<InvalidOperationException>(
            () => new DbContextOptionsBuilder().UseNpgsql().UseCcr("orders")).Message);
        using ServiceProvider container = new ServiceCollection()
            .AddDbContext<DbContext>(options => options.UseNpgsql().UseCcr("orders")).BuildServiceProvider();
        Assert.Contains(
            "call AddCcr", Assert.Throws<InvalidOperationException>(container.GetService<DbContext>).Message);
    }

    [Fact]
    public void A_callback_that_needs_Ccr_itself_is_an_error_and_no_endless_loop()
    {
        using IHost host = HostOf(services => services.AddCcr((container, _) => container.GetService<CcrRuntime>()));
        Assert.Contains(
            "circular dependency",
            Assert.Throws<InvalidOperationException>(host.Services.GetService<CcrRuntime>).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_script_for_a_DBA_is_all_that_a_user_without_rights_needs(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        string user = $"Shop-{orders.Own}", quoted = isMariaDb ? $"`{user}`" : $"\"{user}\"";
        await orders.AskAsync($"CREATE USER {quoted}");
        foreach (Db one in (Db[])[orders, stock, orders]) // running it again does no harm
        {
            await one.AskAsync($"GRANT INSERT ON t TO {quoted}");
            await SetupScript.RunAsync(one, user, "--messages");
        }

        using IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.AddInbox("orders")),
            [.. (orders with { User = user }).Settings, .. (stock with { User = user }).Settings]);
        await host.StartAsync();
        CcrRuntime ccr = host.Services.GetRequiredService<CcrRuntime>();
        await WarmUpAsync(ccr, orders, stock);
        await WarmUpAsync(ccr, stock, orders);

        Assert.True(await ccr.RunAsync(
            async cancel => await host.Services.GetRequiredService<ICcrInbox>().TryAddAsync("a", "b", cancel)));
        Assert.Equal("1", await orders.AskAsync($"SELECT count(*) FROM ccr{(isMariaDb ? '_' : '.')}slots"));
        Assert.All(Seen.Lines("GRANT"), line => Assert.Contains("GRANT CONNECTION", line)); // it is optional
        await host.StopAsync();
    }

    [Fact]
    public async Task The_script_for_SQLite_creates_both_tables()
    {
        await using Microsoft.Data.Sqlite.SqliteConnection file = new("Data Source=:memory:");
        await file.OpenAsync();
        await file.ExecuteAsync(await SetupScript.PrintAsync("SQLite"));
        Assert.Equal(["ccr_deciders", "ccr_outcomes"], await file.QueryAsync<string>("SELECT name FROM sqlite_master"));
    }

    [Fact]
    public async Task A_connection_that_is_kept_says_that_its_transaction_has_ended()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        DbConnection kept = await ccr.RunAsync(async cancel => await ccr.OpenAsync("orders", cancel));
        Assert.StartsWith(
            "The transaction of this connection to orders has ended",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => InsertAsync(kept, 1))).Message);
    }

    [Theory]
    [InlineData("00:00:15", 15_000)]
    [InlineData("0:01:30.5", 90_500)]
    [InlineData("1.00:00:00", 86_400_000)]
    [InlineData("1:30", null)]
    [InlineData("24:00:00", null)]
    public void A_duration_may_be_a_TimeSpan_unless_it_is_ambiguous(string text, int? milliseconds)
    {
        int? read = null;
        Exception? error = Record.Exception(() => read =
            new CcrSetup(new(), Configuration($"Ccr:RecoveryTimeoutMs={text}"), Seen, null).Settings.RecoveryTimeoutMs);
        Assert.Equal((milliseconds, milliseconds is null), (read, error is InvalidOperationException));
    }

    [Theory]
    [InlineData("Ccr:Qqqqqqq=1", "LogFolder", " Data,")]
    [InlineData("Ccr:Databases:a:Qqqqqqq=1", "Connection", "Driver")]
    [InlineData("Ccr:Databases:a:Kind=oracle", "sqlite", "has no Connection")]
    public void An_error_lists_only_what_an_application_may_set(string setting, string listed, string hidden)
    {
        string message = Assert.ThrowsAny<Exception>(
            () => new CcrSetup(new(), Configuration(setting), Seen, null)).Message;
        Assert.Contains(listed, message);
        Assert.DoesNotContain(hidden, message);
    }

    [Fact]
    public async Task A_program_without_a_host_is_not_told_to_change_a_configuration()
    {
        Exception error = await Assert.ThrowsAnyAsync<Exception>(
            () => CcrRuntime.StartAsync(ccr => ccr.AddPostgreSql("stock", null)));
        Assert.Equal(
            "The database 'stock' has no connection string: the one that the program passes is null or empty.",
            error.Message);
    }
}
