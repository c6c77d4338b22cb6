using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Ccr.EfCore.Tests;

/// <summary>An application with its own databases, on plain Npgsql or registered as the manual says.</summary>
internal sealed class Shop(Server server, bool usesCcr) : IAsyncDisposable, ILoggerProvider, ILogger
{
    private static int s_count;

    private readonly string _prefix = $"s{Interlocked.Increment(ref s_count)}x";
    private readonly ConcurrentBag<AsyncServiceScope> _requests = [];
    private readonly List<string> _notes = [];

    public Server Server => server;

    public bool UsesCcr => usesCcr;

    /// <summary>The databases that the application has at its start.</summary>
    public string[] Names { get; set; } = ["orders"];

    public Action<NpgsqlDataSourceBuilder>? ConfigureSource { get; set; }

    public HostApplicationBuilder Builder { get; } =
        Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });

    public IHost Host { get; private set; } = null!;

    public CcrRuntime Ccr => Host.Services.GetRequiredService<CcrRuntime>();

    public ConcurrentQueue<int> Warnings { get; } = [];

    public static async Task CommitAsync(Func<Task> work)
    {
        using TransactionScope scope = Scope();
        await work();
        scope.Complete();
    }

    public static TransactionScope Scope(TransactionScopeOption option = TransactionScopeOption.Required) => new(
        option, new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
        TransactionScopeAsyncFlowOption.Enabled);

    /// <summary>RunAsync, whose counterpart on plain Npgsql is a scope.</summary>
    public Task TransactAsync(Func<Task> work) => usesCcr ? Ccr.RunAsync(_ => work()) : CommitAsync(work);

    public string NameOf(string database) => _prefix + database;

    public string At(string database) => server.At(NameOf(database));

    public Task RunAsync(string sql, string database = "orders") => server.Cluster.ExecuteAsync(sql, NameOf(database));

    public Task CreateAsync(string database) =>
        server.Cluster.ExecuteAsync($"CREATE DATABASE {NameOf(database)} TEMPLATE blank");

    /// <summary>Adds a value to the outcome.</summary>
    public void Note(object? value) => _notes.Add($"{value}");

    public Action<IServiceProvider, DbContextOptionsBuilder> On(string database) => (services, options) => _ = usesCcr
        ? options.UseNpgsql().UseCcr(services.GetRequiredService<CcrRuntime>().Database(database))
        : options.UseNpgsql(At(database));

    /// <param name="later">A later registration of OrdersContext.</param>
    public async Task BuildAsync(Action<DbContextOptionsBuilder>? later = null)
    {
        foreach (string name in Names)
        {
            await CreateAsync(name);
            if (usesCcr)
            {
                Builder.Services.AddCcr(ccr => ccr.AddPostgreSql(name, At(name), ConfigureSource));
            }
        }

        Builder.Logging.AddProvider(this);
        Builder.Services.AddDbContext<OrdersContext>(On("orders")).AddDbContext<StockContext>(On("stock"))
            .AddDbContext<OrdersContext>(later);
        Host = Builder.Build();
    }

    public async Task StartAsync(Action<DbContextOptionsBuilder>? later = null)
    {
        await BuildAsync(later);
        await Host.StartAsync();
    }

    /// <summary>A service as a new request gets it.</summary>
    public T Get<T>()
        where T : notnull
    {
        AsyncServiceScope request = Host.Services.CreateAsyncScope();
        _requests.Add(request);
        return request.ServiceProvider.GetRequiredService<T>();
    }

    public OrdersContext Orders(string tenant = "")
    {
        OrdersContext context = Get<OrdersContext>();
        context.Tenant = tenant;
        return context;
    }

    public Task SellInBothAsync(int id = 1) => CommitAsync(async () =>
    {
        await Orders().SellAsync(id);
        await Get<StockContext>().SellAsync(id);
    });

    /// <summary>The notes, and then each database with its tables and rows: "orders(sales=1,2 north.sales=)".</summary>
    public async Task<string> OutcomeAsync()
    {
        List<string> parts = [.. _notes];
        foreach (string database in await DatabasesAsync())
        {
            await using NpgsqlConnection connection = new(server.At(database) + ";Pooling=false");
            await connection.OpenAsync();
            IEnumerable<string> tables = await connection.QueryAsync<string>("""
                SELECT oid::regclass::text FROM pg_class
                WHERE relkind = 'r' AND oid >= 16384 AND relnamespace::regnamespace::text <> 'ccr'
                    AND relname <> '__EFMigrationsHistory' ORDER BY 1
                """);
            parts.Add($"{database[_prefix.Length..]}({string.Join(' ', tables.Select(Rows))})");

            string Rows(string table) => $"{table}=" + connection.ExecuteScalar<string>(
                $"SELECT string_agg(translate(t::text, ',()', ':'), ',' ORDER BY id) FROM {table} t");
        }

        return string.Join(' ', parts);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (AsyncServiceScope request in _requests)
        {
            await request.DisposeAsync();
        }

        await (Host is IAsyncDisposable host ? host.DisposeAsync() : default);
        foreach (string database in await DatabasesAsync())
        {
            await server.Cluster.ExecuteAsync($"DROP DATABASE {database} WITH (FORCE)");
        }
    }

    void IDisposable.Dispose()
    {
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => Warnings.Enqueue(eventId.Id);

    private async Task<string[]> DatabasesAsync() => (await server.Cluster.ScalarAsync(
        $"SELECT string_agg(datname, ' ' ORDER BY datname) FROM pg_database WHERE datname LIKE '{_prefix}%'"))
        .Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
