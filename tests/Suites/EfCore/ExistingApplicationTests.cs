using System.Text.Json;
using System.Threading.Channels;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Npgsql.EntityFrameworkCore.PostgreSQL.Infrastructure;

namespace Ccr.EfCore.Tests;

/// <summary>
/// What an application has around its contexts: other connections, singletons, and options of the driver.
/// </summary>
[Collection("PostgreSQL")]
[Trait("Category", "Long")]
public sealed class ExistingApplicationTests(Server server) : IAsyncDisposable
{
    private static readonly Dictionary<string, Action<NpgsqlDataSourceBuilder>> Calls = new()
    {
        ["EnableDynamicJson"] = source => source.EnableDynamicJson(),
        ["ConfigureJsonOptions"] = source => source.ConfigureJsonOptions(new JsonSerializerOptions()),
        ["DayOfWeek"] = source => source.MapEnum<DayOfWeek>("day"),
        ["CommandFilter"] = source => source.ConfigureTracing(tracing => tracing.ConfigureCommandFilter(_ => false)),
    };

    private readonly Shop _shop = new(server, usesCcr: true);

    public static TheoryData<string, bool> CallsAndPlaces =>
        [.. Calls.Keys.SelectMany(name => ((string, bool)[])[(name, false), (name, true)])];

    public ValueTask DisposeAsync() => _shop.DisposeAsync();

    [Fact]
    public async Task Connections_that_only_read_keep_their_locks_until_the_commit_and_their_settings_after_it()
    {
        await _shop.CreateAsync("prices");
        await _shop.StartAsync();
        await using NpgsqlConnection kept = new(_shop.At("prices"));
        await _shop.RunAsync("""
            CREATE FUNCTION is_locked() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                ASSERT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND objid = 135); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER late AFTER INSERT ON sales INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION is_locked()
            """);

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await kept.OpenAsync(cancel);
            await kept.ExecuteAsync(
                "SET application_name = 'reader'; SHOW work_mem; SELECT pg_advisory_xact_lock(135)");
            await ExecuteAsync("prices", "SELECT count(*) FROM sales");
            await _shop.Orders().SellAsync();
            await Assert.ThrowsAsync<FormatException>(
                () => _shop.Ccr.RunInSavepointAsync(_ => throw new FormatException(), cancel));
        });

        Assert.Equal("reader", await kept.ExecuteScalarAsync<string>("SHOW application_name"));
        Assert.Equal(0, await kept.ExecuteScalarAsync<int>("SELECT count(*) FROM pg_locks WHERE objid = 135"));
        Assert.Equal("orders(sales=1) prices(sales=)", await _shop.OutcomeAsync());
    }

    [Fact]
    public async Task The_rejection_of_a_connection_that_has_written_names_its_database_and_the_remedies()
    {
        await _shop.CreateAsync("prices");
        await _shop.CreateAsync("logs");
        await _shop.StartAsync();

        Exception error = await Assert.ThrowsAsync<TransactionAbortedException>(() => _shop.Ccr.RunAsync(async _ =>
        {
            await ExecuteAsync("prices", "SELECT count(*) FROM sales");
            await ExecuteAsync("logs", "INSERT INTO sales VALUES (2)");
            await _shop.Orders().SellAsync();
        }));

        Assert.Matches($"Open {_shop.NameOf("logs")} .*OpenNpgsql.*Enlist=false", error.Message);
        Assert.Equal("logs(sales=) orders(sales=) prices(sales=)", await _shop.OutcomeAsync());
    }

    [Fact]
    public async Task The_loop_of_a_singleton_belongs_to_no_transaction_and_a_task_of_the_work_stays_fenced()
    {
        _shop.Builder.CreateSingletonsOutsideTransactions().Services.AddSingleton(_shop).AddSingleton<Auditor>();
        await _shop.StartAsync();
        TaskCompletionSource ended = new();
        Task late = Task.CompletedTask;

        await Assert.ThrowsAsync<FormatException>(() => _shop.Ccr.RunAsync(async _ =>
        {
            await _shop.Get<Auditor>().WriteAsync(1);
            late = ended.Task.ContinueWith(_ => _shop.Orders().SellAsync(2), TaskScheduler.Default).Unwrap();
            await _shop.Orders().SellAsync(3);
            throw new FormatException();
        }));
        ended.SetResult();
        await _shop.Get<Auditor>().WriteAsync(4);

        await Assert.ThrowsAnyAsync<Exception>(() => late);
        Assert.Equal(("orders(sales=1,4)", 0), (await _shop.OutcomeAsync(), _shop.Warnings.Count(id => id == 1010)));
    }

    [Fact]
    public async Task A_key_of_Data_Protection_survives_the_rollback_of_the_work_that_has_needed_it()
    {
        _shop.Builder.Services.AddDataProtection().Services.RemoveAll<IHostedService>(); // it would create the key
        _shop.Builder.Services.Configure<KeyManagementOptions>(options => options.XmlRepository = new Keys(_shop));
        await _shop.StartAsync();
        IDataProtectionProvider protection = _shop.Get<IDataProtectionProvider>();

        await Assert.ThrowsAsync<FormatException>(() => _shop.Ccr.RunAsync(
            _ => throw new FormatException(protection.CreateProtector("link").Protect("text"))));

        Assert.Equal("orders(sales=7)", await _shop.OutcomeAsync());
    }

    [Fact]
    public async Task What_a_driver_asks_while_it_opens_a_connection_stops_no_retry()
    {
        await _shop.CreateAsync("prices");
        await _shop.StartAsync();
        int requests = 0, attempts = 0;
        using HttpClient vault = new(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, _) => throw new IOException($"Request {++requests} has left."),
        });
        string address = $"{_shop.At("prices").Replace("Password=example;", "")};Pooling=false";
        await using NpgsqlDataSource prices = new NpgsqlDataSourceBuilder(address)
            .UsePasswordProvider(_ => "", async (_, cancel) =>
            {
                await Assert.ThrowsAsync<HttpRequestException>(
                    () => vault.PostAsync("http://vault.test/", null, cancel));
                return "example";
            }).Build();

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await (await prices.OpenConnectionAsync(cancel)).DisposeAsync();
            await _shop.Orders().RunAsync(++attempts == 1 ? "DO 'BEGIN RAISE serialization_failure; END'" : "SELECT 1");
        });

        Assert.Equal((2, 2), (attempts, requests));
    }

    [Theory]
    [MemberData(nameof(CallsAndPlaces))]
    public async Task An_option_of_the_data_source_is_rejected_unless_Ccrs_has_it_too(string name, bool isInCcr)
    {
        _shop.ConfigureSource = isInCcr ? Calls[name] : null;
        await _shop.StartAsync(options => options.UseNpgsql(npgsql => npgsql.ConfigureDataSource(Calls[name])));

        Exception? error = await Record.ExceptionAsync(() => _shop.Orders().SellAsync());

        Assert.Matches(isInCcr ? "^$" : $"(?=.*{name}).*AddPostgreSql\\(\"orders\", configure:", error?.Message ?? "");
    }

    [Theory]
    [InlineData(false, "source.MapEnum<DayOfWeek>(")]
    [InlineData(true, "source.UseTuples()")]
    public async Task The_rejection_of_an_enum_or_a_plugin_names_the_line_to_write(bool isPlugin, string line)
    {
        await _shop.StartAsync(options =>
        {
            if (isPlugin)
            {
                ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(new PluginExtension());
            }
            else
            {
                options.UseNpgsql(npgsql => npgsql.MapEnum<DayOfWeek>("day"));
            }
        });

        Exception error = await Assert.ThrowsAsync<InvalidOperationException>(() => _shop.Orders().SellAsync());

        Assert.Contains(line, error.Message);
    }

    [Fact]
    public async Task A_cast_to_the_drivers_class_names_OpenNpgsql()
    {
        await _shop.StartAsync();

        await _shop.Ccr.RunAsync(async cancel => Assert.All(
            [_shop.Orders().Database.GetDbConnection(), await _shop.Ccr.OpenAsync("orders", cancel)],
            connection => Assert.Matches(
                "Ccr.*OpenNpgsql", Assert.Throws<InvalidCastException>(() => (NpgsqlConnection)connection).Message)));
    }

    private async Task ExecuteAsync(string database, string sql)
    {
        await using NpgsqlConnection connection = new(_shop.At(database));
        await connection.ExecuteAsync(sql);
    }

    private sealed class Auditor
    {
        private readonly Channel<(int Row, TaskCompletionSource Done)> _rows =
            Channel.CreateUnbounded<(int, TaskCompletionSource)>();

        private readonly Task _loop;

        public Auditor(Shop shop) => _loop = LoopAsync(shop);

        public async Task WriteAsync(int row)
        {
            TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await _rows.Writer.WriteAsync((row, done));
            await await Task.WhenAny(done.Task, _loop);
        }

        private async Task LoopAsync(Shop shop)
        {
            await foreach ((int row, TaskCompletionSource done) in _rows.Reader.ReadAllAsync())
            {
                await shop.Orders().SellAsync(row);
                done.SetResult();
            }
        }
    }

    private sealed class Keys(Shop shop) : IXmlRepository
    {
        private readonly List<XElement> _stored = [];

        public IReadOnlyCollection<XElement> GetAllElements() => _stored;

        public void StoreElement(XElement element, string friendlyName)
        {
            shop.Orders().Database.ExecuteSqlRaw("INSERT INTO sales VALUES (7)");
            _stored.Add(element);
        }
    }

    private sealed class TuplesDataSourceConfigurationPlugin : INpgsqlDataSourceConfigurationPlugin
    {
        public void Configure(NpgsqlDataSourceBuilder npgsqlDataSourceBuilder) =>
            npgsqlDataSourceBuilder.EnableRecordsAsTuples();
    }

    private sealed class PluginExtension : IDbContextOptionsExtension
    {
        public DbContextOptionsExtensionInfo Info => new PluginInfo(this);

        public void ApplyServices(IServiceCollection services) =>
            services.AddSingleton<INpgsqlDataSourceConfigurationPlugin, TuplesDataSourceConfigurationPlugin>();

        public void Validate(IDbContextOptions options)
        {
        }
    }

    private sealed class PluginInfo(PluginExtension extension) : DbContextOptionsExtensionInfo(extension)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => "";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is PluginInfo;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo)
        {
        }
    }
}
