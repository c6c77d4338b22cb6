namespace Ccr.Runtime.Tests;

/// <summary>An event that loses nothing.</summary>
internal enum OrdinaryEvent
{
    /// <summary>A rolling deployment adds the database audit, or removes it.</summary>
    Deployment,
    ScaleToZero,

    /// <summary>The store has a switchover while no replica runs.</summary>
    SwitchoverAtZero,
    StoreSwitchover,
    OtherSwitchover,
    Restart,
    StoreUpgrade,
    OtherUpgrade,
    Maintenance,
    Clone,
}

/// <summary>Puts a deployment through events for which ADR 0030 has a proof, so none needs a person.</summary>
/// <param name="shop">The replicas.</param>
/// <param name="orders">The server of the store.</param>
/// <param name="stock">The other server.</param>
/// <param name="random">Draws the details of the events.</param>
/// <param name="size">The number of replicas between events.</param>
internal sealed class EventRun(
    Deployment shop, PostgreSqlCluster orders, PostgreSqlCluster stock, Random random, int size) : IAsyncDisposable
{
    private static readonly string[] s_two = ["orders", "stock"], s_three = [.. s_two, "audit"];

    private readonly Dictionary<PostgreSqlCluster, PostgreSqlQuorum> _standbys = [];
    private string[] _databases = s_three;
    private PostgreSqlCluster? _clone;
    private ShopReplica? _ofClone;
    private int _started;

    public async Task RunAsync(IEnumerable<OrdinaryEvent> events)
    {
        await shop.CreateAsync();
        await FillAsync();
        foreach (OrdinaryEvent next in events)
        {
            shop.Say($"{next}");
            await (next switch
            {
                OrdinaryEvent.Deployment => DeployAsync(),
                OrdinaryEvent.ScaleToZero => ScaleToZeroAsync(),
                OrdinaryEvent.SwitchoverAtZero => SwitchOverAtZeroAsync(),
                OrdinaryEvent.StoreSwitchover => SwitchOverAsync(orders),
                OrdinaryEvent.OtherSwitchover => SwitchOverAsync(stock),
                OrdinaryEvent.Restart => RestartAsync(Draw() ? orders : stock, isCrash: Draw()),
                OrdinaryEvent.StoreUpgrade => UpgradeAsync(orders),
                OrdinaryEvent.OtherUpgrade => UpgradeAsync(stock),
                OrdinaryEvent.Maintenance => MaintainAsync(),
                _ => CloneAsync(),
            });

            // A replacement that starts at once competes with the survivors for the dead replica's slot.
            await (Draw() || shop.Replicas.Count == 0 ? FillAsync() : Task.CompletedTask);
            await shop.SettleAsync();
            await FillAsync();
            await shop.CommitsAsync();
        }

        await shop.AssertWholeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await EndCloneAsync();
        foreach (PostgreSqlQuorum standbys in _standbys.Values)
        {
            await standbys.DisposeAsync();
        }
    }

    private bool Draw() => random.Next(2) == 0;

    /// <summary>The first replica names the store. The default would be audit, which a later version removes.</summary>
    private Task StartAsync() => shop.StartAsync(_databases, decidesInLog: _started++ == 0 || random.Next(3) == 0);

    private async Task FillAsync()
    {
        while (shop.Replicas.Count < size)
        {
            await StartAsync();
        }
    }

    private ShopReplica Pick() => shop.Replicas[random.Next(shop.Replicas.Count)];

    /// <summary>A paused replica keeps its slot for some seconds, so its branch lasts into the event.</summary>
    private async Task<ShopReplica> CatchAsync(ShopReplica replica)
    {
        await shop.CatchAsync(replica);
        shop.Say($"  replica {replica.Number} is paused, and will be killed");
        return replica;
    }

    private async Task EndAsync(ShopReplica replica, bool isKilled) =>
        await shop.EndAsync(isKilled ? await CatchAsync(replica) : replica, isKilled);

    private async Task DeployAsync()
    {
        ShopReplica[] old = [.. shop.Replicas];
        _databases = _databases == s_two ? s_three : s_two;
        foreach (ShopReplica replica in old)
        {
            await StartAsync();
            if (replica == old[^1] && _databases == s_two)
            {
                // Only a replica that has the database can end a branch there.
                await replica.LoadAsync(s_two);
                await shop.SettleAsync();
            }

            await EndAsync(replica, isKilled: replica == old[0] || Draw());
        }
    }

    private async Task ScaleToZeroAsync()
    {
        while (shop.Replicas.Count > 0)
        {
            await EndAsync(Pick(), isKilled: shop.Replicas.Count == 1 || Draw());
        }
    }

    /// <summary>No replica runs through it, so only slots with nothing unfinished can do without a person.</summary>
    private async Task SwitchOverAtZeroAsync()
    {
        PostgreSqlQuorum standbys = await StandbysOfAsync(orders);
        await Task.WhenAll(shop.Replicas.Select(one => one.LoadAsync()));
        await shop.BranchesEndAsync();
        while (shop.Replicas.Count > 0)
        {
            await shop.EndAsync(Pick(), isKilled: Draw());
        }

        await orders.StopAsync();
        await standbys.PromoteAsync(random.Next(2));
    }

    private async Task SwitchOverAsync(PostgreSqlCluster server)
    {
        Task beats = shop.BeatAsync();
        PostgreSqlQuorum standbys = await StandbysOfAsync(server);
        await beats;
        ShopReplica victim = await CatchAsync(Pick());
        await server.StopAsync();
        await shop.EndAsync(victim, isKilled: true);
        await standbys.PromoteAsync(random.Next(2));
    }

    private async Task RestartAsync(PostgreSqlCluster server, bool isCrash)
    {
        ShopReplica victim = await CatchAsync(Pick());
        await (isCrash ? server.KillAsync() : server.StopAsync());
        await shop.EndAsync(victim, isKilled: true);
        await server.StartAsync();
    }

    /// <summary>pg_upgrade rejects a server with prepared branches, so the replicas are idle meanwhile.</summary>
    private async Task UpgradeAsync(PostgreSqlCluster server)
    {
        await (_standbys.Remove(server, out PostgreSqlQuorum? standbys) ? standbys.RemoveAsync() : Task.CompletedTask);
        await Task.WhenAll(shop.Replicas.Select(one => one.LoadAsync()));
        await shop.BranchesEndAsync();
        ShopReplica victim = Pick();

        // An upgrade resets the timeline. Recovery could not tell whether the victim's last commit is still there.
        bool isKilled = server == orders || standbys is null;
        await (isKilled ? victim.PauseAsync() : shop.EndAsync(victim, isKilled: false));
        string place = await shop.PlaceOfAsync(server == orders ? "orders" : "stock");
        await server.UpgradeAsync(Prerequisites.Find(CondaServers.PostgreSql));
        await (isKilled ? shop.EndAsync(victim, isKilled: true) : Task.CompletedTask);
        await Task.WhenAll(shop.Replicas.Select(one => one.LoadAsync(_databases)));
        await shop.NoticesAsync(place);
    }

    private async Task MaintainAsync()
    {
        await (Draw() ? EndAsync(Pick(), isKilled: true) : Task.CompletedTask);
        const string Tables = "SELECT string_agg('ccr.' || tablename, ' ') FROM pg_tables WHERE schemaname = 'ccr'";
        foreach ((PostgreSqlCluster server, string database) in new[] { (orders, "orders"), (stock, "stock") })
        {
            foreach (string table in
                (await server.ScalarAsync(Tables, database)).Split(' ', StringSplitOptions.RemoveEmptyEntries))
            {
                await server.ExecuteAsync($"VACUUM (FULL, ANALYZE) {table}", database);
                await server.ExecuteAsync($"REINDEX TABLE {table}", database);
            }
        }
    }

    /// <summary>The clone runs until the next one is made.</summary>
    private async Task CloneAsync()
    {
        await EndCloneAsync();
        _clone = await orders.CopyAsync("synchronous_standby_names=");
        await _clone.StartAsync();

        // The clone lacks the decisions from now on, and finds all copied slots without an owner.
        await shop.CommitsAsync();
        ShopReplica victim = await CatchAsync(Pick());
        _ofClone = await shop.StartOnCloneAsync(_clone);
        await shop.EndAsync(victim, isKilled: true);
    }

    private async Task EndCloneAsync()
    {
        await (_ofClone?.KillAsync() ?? Task.CompletedTask);
        await (_clone?.DisposeAsync() ?? ValueTask.CompletedTask);
        (_ofClone, _clone) = (null, null);
    }

    private async Task<PostgreSqlQuorum> StandbysOfAsync(PostgreSqlCluster server)
    {
        if (!_standbys.TryGetValue(server, out PostgreSqlQuorum? standbys))
        {
            _standbys[server] = standbys = await PostgreSqlQuorum.StartAsync(server);
        }

        await standbys.StreamsAsync();
        return standbys;
    }
}
