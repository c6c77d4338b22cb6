using System.Transactions;
using Ccr.Demo;
using Dapper;
using Microsoft.AspNetCore.Builder;

namespace Ccr.Http.Tests;

/// <summary>Which replicas get transactions, and how the paths of one transaction meet at a service.</summary>
[Trait("Category", "Integration")]
public sealed class RoutingTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    /// <summary>The limit in the manual.</summary>
    private static readonly TimeSpan Unrouted = TimeSpan.FromSeconds(5);

    [Fact]
    [Trait("Category", "Long")]
    public async Task An_unrouted_replica_finishes_its_branches_and_gets_no_new_ones()
    {
        string[] replicas = await StartTwoAsync();
        (string blue, string green) = (replicas[0], replicas[1]);
        Gateways balancer = Keep(await Gateways.StartAsync(new Uri(blue)));
        Uri address = new(balancer.Addresses[0]);
        WebApplication shop = await StartCallerAsync(address);
        await SellAsync(shop, address);
        using HttpClient plain = new();
        await Task.Delay(Unrouted); // the caller links to both, and all leases expire
        (await plain.GetAsync(new Uri(green))).Dispose(); // a health check

        Assert.Equal([blue], await UsedAsync(shop, address));

        (int row, _) = await CommitAsync(shop, async row =>
        {
            Assert.Equal(blue, await AddAsync(shop, address, row));
            balancer.Handle = attempt => attempt.PassAsync(new Uri(green));
            await Task.Delay(Unrouted);
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                Assert.Equal([green], await UsedAsync(shop, address));
            }

            Assert.Equal(blue, await AddAsync(shop, address, row));
            return row;
        });
        await ExpectAsync(row, 1, 2);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_first_call_after_a_pause_works_even_if_discovery_does_not()
    {
        string blue = (await StartTwoAsync())[0];
        Gateways balancer = Keep(await Gateways.StartAsync(new Uri(blue)));
        Uri address = new(balancer.Addresses[0]);
        WebApplication shop = await StartCallerAsync(address);
        await SellAsync(shop, address);
        balancer.Handle = attempt =>
            attempt.Headers.ContainsKey("ccr-discovery") ? attempt.ReplaceAsync(404) : attempt.PassAsync();
        await Task.Delay(Unrouted);

        Assert.Equal([blue], await UsedAsync(shop, address));
    }

    /// <summary>"billing" and "tax" each see one replica first, and update the same row there.</summary>
    [Fact]
    public async Task Two_paths_with_different_views_share_one_replica()
    {
        await AskAsync(Depot, "INSERT INTO t VALUES (0) RETURNING id");
        string[] replicas = await StartTwoAsync();
        Uri[] paths =
            await Task.WhenAll(StartBetweenAsync("billing", replicas[0]), StartBetweenAsync("tax", replicas[1]));
        WebApplication shop = await StartAsync(
            [.. SettingsOf("shop", Shop), $"--Ccr:Services:billing={paths[0]}", $"--Ccr:Services:tax={paths[1]}"],
            null, null);

        for (int order = 0; order < 5; order++)
        {
            (_, string[] used) =
                await CommitAsync(shop, _ => Task.WhenAll(paths.Select(path => AddAsync(shop, path, 0))));

            Assert.Equal(used[0], used[1]);
        }

        Assert.Equal("10", await AskAsync(Depot, "SELECT id FROM t"));

        async Task<Uri> StartBetweenAsync(string name, string replica) => new((await StartAsync(
            [.. SettingsOf(name, await NewDatabaseAsync()), $"--Ccr:ServeAs={name}", $"--Ccr:Services:depot={replica}"],
            null,
            app => app.MapPost("/add/{row:int}", (int row) => AddAsync(app, new Uri($"{replica}/count/"), row))))
            .Urls.First());
    }

    [Fact]
    public async Task Two_services_may_call_each_other_if_no_call_comes_back()
    {
        int[] ports = [KeptPort.Take(), KeptPort.Take()];
        Uri depot = new($"http://127.0.0.1:{ports[0]}/"), bank = new($"http://127.0.0.1:{ports[1]}/");
        string accounts = await NewDatabaseAsync();
        await Task.WhenAll(
            StartServiceAsync(ports[0], [$"--Ccr:Services:bank={bank}"], map: app => MapVia(app, bank)),
            StartAsync(
                [.. SettingsOf("bank", accounts, ports[1]), "--Ccr:ServeAs=bank", $"--Ccr:Services:depot={depot}"],
                null,
                app =>
                {
                    app.MapPost("/add/{row:int}", (int row, CcrRuntime ccr) => InsertAsync(ccr, row));
                    MapVia(app, depot);
                }));
        WebApplication shop = await StartCallerAsync(depot, [$"--Ccr:Services:bank={bank}"]);
        async Task<string> BothAsync(int row) =>
            await AddAsync(shop, new Uri(depot, "via/"), row) + await AddAsync(shop, new Uri(bank, "via/"), row);

        (int row, _) = await CommitAsync(shop, BothAsync);
        await Assert.ThrowsAsync<FormatException>(
            () => CommitAsync<int>(shop, async other => throw new FormatException(await BothAsync(other))));

        await ExpectAsync(row, 1, 1);
        Assert.Equal($"{row}", await AskAsync(accounts, "SELECT string_agg(id::text, ' ') FROM t"));

        static void MapVia(WebApplication app, Uri other) =>
            app.MapPost("/via/add/{row:int}", (int row) => AddAsync(app, other, row));
    }

    private async Task<string[]> StartTwoAsync()
    {
        static void Map(WebApplication app) => app.MapPost("/count/add/{row:int}", async (CcrRuntime ccr) =>
        {
            await (await ccr.OpenAsync("own")).ExecuteAsync("SET LOCAL lock_timeout = '10s'; UPDATE t SET id = id + 1");
            return app.Urls.First();
        });
        WebApplication[] replicas = await Task.WhenAll(StartServiceAsync(map: Map), StartServiceAsync(map: Map));
        return [.. replicas.Select(one => one.Urls.First())];
    }

    private async Task<HashSet<string>> UsedAsync(WebApplication shop, Uri address)
    {
        HashSet<string> used = [];
        for (int order = 0; order < 20; order++)
        {
            used.UnionWith(await SellAsync(shop, address));
        }

        return used;
    }
}
