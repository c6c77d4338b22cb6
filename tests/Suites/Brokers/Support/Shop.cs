using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Runtime.Tests;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Brokers.Tests;

/// <summary>A host with Ccr, a message library, and the databases orders and stock. Tests use different IDs.</summary>
public abstract class Shop : IAsyncLifetime
{
    /// <summary>The commit fails whether the database prepares or decides.</summary>
    private const string FailsAtCommit =
        "; CREATE TEMP TABLE x (i int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO x VALUES (1), (1)";

    private readonly ConcurrentQueue<(int Id, string Label)> _arrived = [];
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-brokers-").FullName;
    private int _lastId;

    public PostgreSqlCluster Server { get; private set; } = null!;

    /// <summary>Ccr reaches the database orders through it. The library does not.</summary>
    public TcpProxy Gate { get; private set; } = null!;

    public Observer Seen { get; } = new();

    public WebApplication Application { get; private set; } = null!;

    public CcrRuntime Ccr => Application.Services.GetRequiredService<CcrRuntime>();

    protected string Folder => _folder;

    protected string Orders => $"Host=127.0.0.1;Port={Server.Port};Username=ccr;Database=orders";

    public async ValueTask InitializeAsync()
    {
        Server = await PostgreSqlCluster.StartNewAsync();
        foreach (string database in (string[])["orders", "stock"])
        {
            await Server.ExecuteAsync($"CREATE DATABASE {database}");
            await Server.ExecuteAsync("CREATE TABLE sales (id int)", database);
        }

        Gate = new TcpProxy(Server.Port);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(this).AddSingleton<ILoggerFactory>(Seen);
        builder.Services.AddCcr(ccr => Declare(ccr).UseLog(_folder)
            .AddPostgreSql("orders", $"{Orders};Port={Gate.Port};SSL Mode=Disable;GSS Encryption Mode=Disable")
            .AddPostgreSql("stock", $"{Orders};Database=stock"));
        Configure(builder);
        Application = builder.Build();
        await StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Application.StopAsync();
        await Application.DisposeAsync();
        Seen.Dispose();
        Gate.Dispose();
        await Server.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    public int NextId() => Interlocked.Increment(ref _lastId);

    /// <summary>Writes a row in the current transaction. A temporary table makes its commit fail.</summary>
    public async Task SellAsync(string database, int id, bool commitFails = false) =>
        await (await Ccr.OpenAsync(database)).ExecuteAsync(
            $"INSERT INTO sales VALUES ({id})" + (commitFails ? FailsAtCommit : ""));

    /// <summary>Publishes in one transaction, partly in savepoints that are rolled back.</summary>
    public async Task<(int[] Kept, int Undone)> PublishInSavepointsAsync(Func<int, Task> publish)
    {
        int before = NextId(), inside = NextId(), after = NextId(), undone = NextId();
        await Ccr.RunAsync(async cancel =>
        {
            DbConnection orders = await Ccr.OpenAsync("orders", cancel);
            await publish(before);
            await using (await orders.BeginTransactionAsync(cancel))
            {
                await publish(undone);
            }

            await using DbTransaction part = await orders.BeginTransactionAsync(cancel);
            await publish(inside);
            await part.SaveAsync("a", cancel);
            await publish(undone);
            await part.SaveAsync("a", cancel);
            await part.ReleaseAsync("a", cancel);
            await part.RollbackAsync("a", cancel);
            await publish(after);
            await part.CommitAsync(cancel);
        });
        return ([before, inside, after], undone);
    }

    /// <summary>The number of rows in orders and in stock: "1 1".</summary>
    public async Task<string> RowsAsync(int id)
    {
        string count = $"SELECT count(*) FROM sales WHERE id = {id}";
        return $"{await Server.ScalarAsync(count, "orders")} {await Server.ScalarAsync(count, "stock")}";
    }

    /// <summary>Records a message, with the rows that were visible at its arrival.</summary>
    public async Task ArriveAsync(int id, string kind) => _arrived.Enqueue((id, $"{kind} {await RowsAsync(id)}"));

    public string[] Arrived(int id) =>
        [.. _arrived.Where(one => one.Id == id).Select(one => one.Label).Order(StringComparer.Ordinal)];

    public Task UntilAsync(Func<Task<bool>> condition) => Until.TrueAsync(
        condition, () => string.Join('\n', Seen.Lines("").TakeLast(10)), TimeSpan.FromMinutes(2));

    public Task UntilArrivedAsync(int id, int count) => UntilAsync(() => Task.FromResult(Arrived(id).Length >= count));

    protected abstract void Configure(IHostApplicationBuilder builder);

    protected virtual CcrBuilder Declare(CcrBuilder ccr) => ccr;

    protected virtual Task StartAsync() => Application.StartAsync();
}
