using System.Data.Common;
using System.Globalization;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>
/// The application "shop" calls the service "depot". Each has a database with its log and a table t, and runs as
/// replicas in this process.
/// </summary>
[Collection("World")]
public abstract class ReplicaServiceTest(World world, ITestOutputHelper output) : IAsyncLifetime
{
    private static int s_databases;
    private readonly List<IAsyncDisposable> _parts = [];
    private readonly List<WebApplication> _apps = [];
    private LocalEtcd? _etcd;
    private int _row;

    protected string Shop { get; private set; } = "";

    protected string Depot { get; private set; } = "";

    protected ITestOutputHelper Output => output;

    private protected LogRecorder Log { get; } = new(LogLevel.Warning);

    public async ValueTask InitializeAsync() => (Shop, Depot) = (await NewDatabaseAsync(), await NewDatabaseAsync());

    public virtual async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_apps.ToArray().Select(StopAsync));
        foreach (IAsyncDisposable part in _parts)
        {
            await part.DisposeAsync();
        }

        _etcd?.Dispose();
        Log.Messages.ToList().ForEach(output.WriteLine);
    }

    protected static CcrRuntime CcrOf(WebApplication app) => app.Services.GetRequiredService<CcrRuntime>();

    protected static HttpClient ClientOf(WebApplication app) =>
        app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();

    protected static async Task InsertAsync(CcrRuntime ccr, int row)
    {
        await using DbCommand command = (await ccr.OpenAsync("own")).CreateCommand();
        command.CommandText = $"INSERT INTO t VALUES ({row})";
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Replicas that start from now on keep their logs in this etcd, which ends with the test.</summary>
    private protected Task UseAsync(LocalEtcd etcd) => (_etcd = etcd).StartAsync();

    protected int NewRow() => Interlocked.Increment(ref _row);

    protected T Keep<T>(T part)
        where T : IAsyncDisposable
    {
        _parts.Add(part);
        return part;
    }

    protected async Task<string> NewDatabaseAsync()
    {
        string name = $"replicas{Interlocked.Increment(ref s_databases)}";
        await world.Cluster.ExecuteAsync($"CREATE DATABASE {name}");
        await world.Cluster.ExecuteAsync("CREATE TABLE t (id int)", name);
        return name;
    }

    protected Task<string> AskAsync(string database, string sql) => world.Cluster.ScalarAsync(sql, database);

    protected string ConnectionStringOf(string database, string more) => world.Cluster.ConnectionString(database, more);

    protected string[] SettingsOf(string application, string database, int port = 0) =>
    [
        $"--urls=http://127.0.0.1:{port}", $"--Ccr:Application={application}",
        $"--ConnectionStrings:own={world.Cluster.ConnectionString(database)}", $"--Etcd={_etcd?.Urls}",
    ];

    /// <summary>POST /add/ROW inserts the row, and responds with the port of the replica that has done it.</summary>
    protected Task<WebApplication> StartServiceAsync(
        int port = 0, string[]? settings = null, Action<WebApplicationBuilder>? add = null,
        Action<WebApplication>? map = null) => StartAsync(
        [.. SettingsOf("depot", Depot, port), "--Ccr:ServeAs=depot", .. settings ?? []], add, app =>
        {
            app.MapPost("/add/{row:int}", async (int row, CcrRuntime ccr) =>
            {
                await InsertAsync(ccr, row);
                return Results.Text(app.Urls.First());
            });
            map?.Invoke(app);
        });

    protected Task<WebApplication> StartCallerAsync(
        Uri service, string[]? settings = null, Action<WebApplicationBuilder>? add = null) =>
        StartAsync([.. SettingsOf("shop", Shop), $"--Ccr:Services:depot={service}", .. settings ?? []], add, null);

    protected async Task StopAsync(WebApplication app)
    {
        lock (_apps)
        {
            _apps.Remove(app);
        }

        await app.StopAsync();
        await app.DisposeAsync();
    }

    /// <summary>
    /// Commits a new row in the shop, and whatever the work does, in one attempt. A failure must leave no row.
    /// </summary>
    protected async Task<(int Row, T Result)> CommitAsync<T>(WebApplication caller, Func<int, Task<T>> work)
    {
        int row = NewRow();
        try
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await InsertAsync(CcrOf(caller), row);
            T result = await work(row);
            scope.Complete();
            return (row, result);
        }
        catch (Exception e)
        {
            output.WriteLine($"The transaction of row {row} has failed: {e.Message}");
            await ExpectAsync(row, 0, 0);
            throw;
        }
    }

    /// <summary>One transaction with concurrent requests; returns the replicas that have executed them.</summary>
    protected async Task<string[]> SellAsync(WebApplication caller, Uri service, int requests = 1)
    {
        (int row, string[] replicas) = await CommitAsync(
            caller, row => Task.WhenAll(Enumerable.Range(0, requests).Select(_ => AddAsync(caller, service, row))));
        await ExpectAsync(row, 1, requests);
        return replicas;
    }

    protected static async Task<string> AddAsync(WebApplication caller, Uri service, int row)
    {
        using HttpResponseMessage response = await ClientOf(caller).PostAsync(new Uri(service, $"add/{row}"), null);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>Sells as soon as the rejections with these words have ended. Any other error fails the test.</summary>
    protected async Task<string[]> SellAfterAsync(WebApplication caller, Uri service, string words, int requests = 1)
    {
        string[] replicas = [];
        await Until.TrueAsync(
            async () =>
            {
                try
                {
                    replicas = await SellAsync(caller, service, requests);
                    return true;
                }
                catch (CcrRefusedException e) when (e.Message.Contains(words, StringComparison.Ordinal))
                {
                    return false;
                }
            },
            $"the rejections with '{words}' end", 90_000);
        return replicas;
    }

    /// <summary>One transaction is rejected with these words, and leaves no row.</summary>
    protected async Task RejectedAsync(WebApplication caller, Uri service, string words)
    {
        int row = NewRow();
        using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await InsertAsync(CcrOf(caller), row);
            Assert.Contains(
                words, (await Assert.ThrowsAsync<CcrRefusedException>(() => AddAsync(caller, service, row))).Message);
        }

        Assert.Equal((0, 0), (await CountAsync(Shop, row), await CountAsync(Depot, row)));
    }

    protected async Task<int> CountAsync(string database, int row) =>
        int.Parse(await AskAsync(database, $"SELECT count(*) FROM t WHERE id = {row}"), CultureInfo.InvariantCulture);

    /// <summary>Nothing is prepared, and the databases have the row so often.</summary>
    protected async Task ExpectAsync(int row, int inShop, int inDepot)
    {
        await Until.TrueAsync(
            async () => await PreparedAsync(Shop) + await PreparedAsync(Depot) == 0, "nothing is prepared", 120_000);
        Assert.Equal((inShop, inDepot), (await CountAsync(Shop, row), await CountAsync(Depot, row)));
    }

    protected async Task<int> PreparedAsync(string database) => int.Parse(
        await AskAsync(database, "SELECT count(*) FROM pg_prepared_xacts WHERE database = current_database()"),
        CultureInfo.InvariantCulture);

    protected async Task<WebApplication> StartAsync(
        string[] settings, Action<WebApplicationBuilder>? add, Action<WebApplication>? map)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(settings);
        builder.Logging.ClearProviders().AddProvider(Log);
        builder.Services.AddCcr(ccr => (_etcd is null ? ccr : ccr.UseCluster(_etcd.Urls)).AddPostgreSql("own"));
        builder.Configuration["Ccr:LogDatabase"] =
            _etcd is null && builder.Configuration["Ccr:LogFolder"] is null ? "own" : null;
        add?.Invoke(builder);
        WebApplication app = builder.Build();
        map?.Invoke(app);
        lock (_apps)
        {
            _apps.Add(app);
        }

        await app.StartAsync();
        return app;
    }
}
