using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Databases.Testing;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http.Tests;

/// <summary>Work that a replica does in the current transaction.</summary>
public delegate Task Step(WebApplication replica);

/// <summary>Applications that execute the steps which a test gives them. Each has a table of counters.</summary>
public abstract class CycleTest(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    protected const string Counters =
        "CREATE TABLE counters (id int PRIMARY KEY, n int); INSERT INTO counters VALUES (1, 0), (2, 0)";

    private readonly PostgreSqlCluster _server = world.Cluster;
    private readonly ConcurrentDictionary<string, Step> _steps = [];

    /// <summary>The errors of the victims.</summary>
    protected string[] Victims =>
        [.. Log.Messages.Where(line => line.StartsWith("Deadlock", StringComparison.Ordinal))];

    protected static Step Sql(string text, string database = "own") =>
        async replica => await (await CcrOf(replica).OpenAsync(database)).ExecuteAsync(text);

    protected static Step Lock(int row = 1, string database = "own") =>
        Sql($"UPDATE counters SET n = n + 1 WHERE id = {row}", database);

    /// <summary>Takes a connection, and no lock.</summary>
    protected static Step Insert() => Sql("INSERT INTO t VALUES (1)");

    protected static Step Both(Step first, Step second) => async replica =>
    {
        await first(replica);
        await second(replica);
    };

    /// <summary>
    /// Runs transactions that each take their first step, in this order, and then their second steps together. A retry
    /// waits for the transactions that were not rolled back. Returns the number of attempts of each.
    /// </summary>
    protected static async Task<int[]> CollideAsync(params (WebApplication Root, Step First, Step Second)[] orders)
    {
        int[] attempts = new int[orders.Length];
        TaskCompletionSource[] begun = [.. orders.Select(_ => new TaskCompletionSource())];
        List<Task> running = [];
        foreach ((int i, (WebApplication root, Step first, Step second)) in orders.Index())
        {
            running.Add(CcrOf(root).RunAsync(async _ =>
            {
                if (++attempts[i] > 1)
                {
                    await Until.TrueAsync(
                        () => running.Index().All(one => one.Item.IsCompleted || attempts[one.Index] > 1),
                        "the survivors have committed");
                }

                await first(root);
                begun[i].TrySetResult();
                await begun[^1].Task;
                await second(root);
            }));
            await await Task.WhenAny(begun[i].Task, running[i]);
        }

        await Task.WhenAll(running);
        return attempts;
    }

    protected Step Call(App service, Step step) => async replica =>
    {
        using HttpResponseMessage response =
            await ClientOf(replica).PostAsync(new Uri(service.Address, $"steps/{KeyOf(step)}"), null);
        response.EnsureSuccessStatusCode();
    };

    /// <summary>The text by which a request names the step.</summary>
    protected string KeyOf(Step step)
    {
        string key = $"{NewRow()}";
        _steps[key] = step;
        return key;
    }

    protected Task RunStepAsync(string key, WebApplication replica) => _steps[key](replica);

    protected async Task<int> CounterAsync(App app, int row = 1) =>
        int.Parse(await AskAsync(app.Database, $"SELECT n FROM counters WHERE id = {row}"), null);

    /// <summary>Returns when at least so many statements wait for a lock in the application's database.</summary>
    protected Task UntilWaitingAsync(App app, int statements) => Until.TrueAsync(
        async () => await AskAsync(app.Database, $"SELECT least(count(*), {statements}) FROM pg_stat_activity "
            + "WHERE datname = current_database() AND wait_event_type = 'Lock'") == $"{statements}",
        $"{statements} statements wait in {app.Name}");

    /// <summary>Starts an application. Several replicas are behind a round-robin load balancer.</summary>
    protected async Task<App> DeployAsync(
        string name, App[]? calls = null, int replicas = 1, int pool = 100, string[]? settings = null,
        Action<WebApplicationBuilder>? add = null, Action<WebApplication>? map = null)
    {
        string database = name == "shop" ? Shop : name == "depot" ? Depot : await NewDatabaseAsync();
        await _server.ExecuteAsync(Counters, database);
        string[] all =
        [
            .. SettingsOf(name, database), $"--Ccr:ServeAs={name}",
            $"--ConnectionStrings:own={_server.ConnectionString(database)};Maximum Pool Size={pool}",
            .. (calls ?? []).Select(one => $"--Ccr:Services:{one.Name}={one.Address}"), .. settings ?? [],
        ];
        WebApplication[] started = new WebApplication[replicas];
        for (int i = 0; i < replicas; i++)
        {
            started[i] = await StartAsync(all, add, map ?? Map);
        }

        Uri[] addresses = [.. started.Select(one => new Uri(one.Urls.First()))];
        Uri address = addresses[0];
        if (replicas > 1)
        {
            Gateways balancer = Keep(await Gateways.StartAsync(address));
            balancer.Handle = attempt => attempt.PassAsync(addresses[attempt.Number % replicas]);
            address = new Uri(balancer.Addresses[0]);
        }

        return new App(name, database, started, address);

        void Map(WebApplication app) => app.MapPost("/steps/{key}", async (string key) =>
        {
            try
            {
                await CcrOf(app).RunAsync(_ => RunStepAsync(key, app));
                return Results.Ok();
            }
            catch (DbException e)
            {
                return Results.Text(e.SqlState, statusCode: StatusCodes.Status500InternalServerError);
            }
        });
    }

    protected sealed record App(string Name, string Database, WebApplication[] Replicas, Uri Address)
    {
        public WebApplication this[int replica] => Replicas[replica];
    }
}
