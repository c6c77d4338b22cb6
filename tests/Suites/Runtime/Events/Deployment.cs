using System.Diagnostics;
using System.Globalization;

namespace Ccr.Runtime.Tests;

/// <summary>
/// Replicas under load on two PostgreSQL servers, and their invariants. The first server has the database orders, which
/// is the store. The second one has stock and audit.
/// </summary>
/// <param name="orders">The first server.</param>
/// <param name="stock">The second server.</param>
/// <param name="limit">How long a branch may last after an event, and then a replica's alarm.</param>
/// <param name="output">Gets the times, and the replicas' logs.</param>
internal sealed class Deployment(
    PostgreSqlCluster orders, PostgreSqlCluster stock, TimeSpan limit, ITestOutputHelper output) : IAsyncDisposable
{
    private const int CatchAttempts = 200;

    private static readonly TimeSpan s_poll = TimeSpan.FromMilliseconds(200), s_patience = TimeSpan.FromMinutes(3);

    private readonly List<ShopReplica> _all = [], _ofClones = [];

    /// <summary>Those of the original that run, oldest first.</summary>
    public List<ShopReplica> Replicas { get; } = [];

    /// <summary>How many replicas were paused with a prepared branch.</summary>
    public int Caught { get; private set; }

    public async Task CreateAsync()
    {
        foreach (string database in (string[])["orders", "stock", "audit"])
        {
            await ServerOf(database).ExecuteAsync($"CREATE DATABASE {database}");
            await ServerOf(database).ExecuteAsync("CREATE TABLE t (id int)", database);
        }
    }

    /// <summary>Starts a replica, and puts it under load.</summary>
    /// <param name="databases">Those of its version.</param>
    /// <param name="decidesInLog">False: it has the default settings, so a database decides.</param>
    public async Task StartAsync(string[] databases, bool decidesInLog)
    {
        string[] inLog = decidesInLog ? ["Ccr:DatabasesDecide=false", "Ccr:LogDatabase=orders"] : [];
        Replicas.Add(await StartAsync([.. inLog, .. databases.SelectMany(one => SettingsOf(one, ServerOf(one)))]));
        await Replicas[^1].LoadAsync(databases);
        await CommitsAsync(Replicas[^1]);
    }

    /// <summary>Starts a replica on a copy of the store. It can reach the original's branches in stock.</summary>
    public async Task<ShopReplica> StartOnCloneAsync(PostgreSqlCluster clone)
    {
        ShopReplica replica = await StartAsync([.. SettingsOf("orders", clone), .. SettingsOf("stock", stock)]);
        _ofClones.Add(replica);
        await replica.LoadAsync("orders");
        await CommitsAsync(replica);
        await replica.LoadAsync();
        return replica;
    }

    /// <summary>Pauses a replica at a moment when it has a prepared branch.</summary>
    public async Task CatchAsync(ShopReplica replica)
    {
        for (int attempt = 0; attempt < CatchAttempts; attempt++)
        {
            await replica.PauseAsync();
            string[] before = await PreparedAsync();
            await Task.Delay(before.Length > 0 ? s_poll : TimeSpan.Zero);
            if (before.Length > 0 && before.Intersect(await PreparedAsync()).Any())
            {
                Caught++;
                return;
            }

            await replica.ResumeAsync();
            await Task.Delay(TimeSpan.FromMilliseconds(5 + (attempt % 25)));
        }

        await replica.PauseAsync();
    }

    public Task EndAsync(ShopReplica replica, bool isKilled)
    {
        Replicas.Remove(replica);
        return isKilled ? replica.KillAsync() : replica.StopAsync();
    }

    /// <summary>Only a replica that has had a whole heartbeat can run through an event.</summary>
    public async Task BeatAsync()
    {
        const string Beats = "SELECT string_agg(mark || ':' || beat - position, ' ') FROM ccr.slots";
        string before = await orders.ScalarAsync(Beats, "orders");
        await WaitAsync(
            s_patience, async () => await orders.ScalarAsync(
                $"SELECT string_agg(node, ' ') FROM ccr.slots LEFT JOIN unnest(string_to_array('{before}', ' ')) old "
                + "ON old LIKE mark || ':%' WHERE status = 'taken' "
                + "AND beat - position < coalesce(split_part(old, ':', 2)::bigint, 0) + 2", "orders"));
    }

    /// <summary>A database's entry in the lists of the slots.</summary>
    public Task<string> PlaceOfAsync(string database) => orders.ScalarAsync(
        $"SELECT max(substring(resources FROM '{database}=[0-9a-f]+')) FROM ccr.slots WHERE status = 'taken'",
        "orders");

    /// <summary>A replica has run through an upgrade when its slot no longer has the old entry.</summary>
    public Task NoticesAsync(string place) => WaitAsync(limit * 2, () => orders.ScalarAsync(
        $"SELECT string_agg(node, ' ') FROM ccr.slots WHERE status = 'taken' AND resources LIKE '%{place}%'",
        "orders"));

    /// <summary>The liveness invariant. Call it when all servers and at least one replica are reachable.</summary>
    public async Task SettleAsync()
    {
        Stopwatch watch = Stopwatch.StartNew();
        await BranchesEndAsync();
        double ended = watch.Elapsed.TotalSeconds;

        // A replica is also Healthy before it has looked at the slot of a dead one.
        await WaitAsync(limit, async () =>
        {
            string slots = await orders.ScalarAsync(
                "SELECT string_agg(node || ':' || status, ' ') FROM ccr.slots WHERE status <> 'free'", "orders");
            string[] health = await Task.WhenAll(Replicas.Select(one => one.HealthAsync()));
            return slots.Split(' ').Length == Replicas.Count && health.All(one => one == "Healthy")
                ? ""
                : $"the slots are {slots}, and the replicas are: {string.Join(" | ", health)}";
        });
        Say($"  the branches have ended after {ended:0.0} s, and all is well after {watch.Elapsed.TotalSeconds:0.0} s");
    }

    /// <summary>Waits for the end of all branches that are prepared now.</summary>
    public async Task BranchesEndAsync()
    {
        string[] prepared = await PreparedAsync();
        await WaitAsync(limit, async () => string.Join(' ', prepared.Intersect(await PreparedAsync())));
    }

    public Task CommitsAsync() => Task.WhenAll(Replicas.Select(CommitsAsync));

    /// <summary>Ends the load. No transaction is split, no caller was misinformed, and no clone has written.</summary>
    public async Task AssertWholeAsync()
    {
        await Task.WhenAll(Replicas.Select(one => one.LoadAsync()));
        await SettleAsync();
        Assert.Empty(await PreparedAsync());
        int[] rows = await RowsAsync("orders");
        AssertSame(rows, await RowsAsync("stock"));
        AssertSame([.. rows.Where(int.IsOddInteger)], await RowsAsync("audit"));
        HashSet<int> committed = [.. rows];
        Assert.Equal(rows.Length, committed.Count);
        Assert.DoesNotContain(
            _all.Except(_ofClones).SelectMany(one => one.Told),
            told => told.Value != "in doubt" && (told.Value == "committed") != committed.Contains(told.Key));
        Assert.DoesNotContain(_ofClones.SelectMany(one => one.Told.Keys), committed.Contains);
        Say($"{rows.Length} transactions of {_all.Count} replicas; {Caught} were caught with a prepared branch");
    }

    public void Say(string what) => output.WriteLine($"{DateTime.Now:HH:mm:ss.f} {what}");

    public async ValueTask DisposeAsync()
    {
        foreach (ShopReplica replica in _all)
        {
            await replica.KillAsync();
            output.WriteLine($"--- Replica {replica.Number}\n{await replica.Log}");
            await replica.DisposeAsync();
        }
    }

    private static void AssertSame(int[] rows, int[] other)
    {
        Assert.Empty(rows.Except(other).Concat(other.Except(rows)));
        Assert.Equal(rows.Length, other.Length);
    }

    private static string[] SettingsOf(string database, PostgreSqlCluster server) =>
    [
        $"Ccr:Databases:{database}:Kind=Postgres",
        $"ConnectionStrings:{database}={server.TcpConnectionString(database, "GSS Encryption Mode=Disable")}",
    ];

    private static Task CommitsAsync(ShopReplica replica)
    {
        int before = replica.Commits;
        return Until.TrueAsync(
            () => Task.FromResult(replica.Commits > before + 10), () => $"replica {replica.Number} commits",
            s_patience);
    }

    /// <summary>Waits until the text that says what is left is empty.</summary>
    private static Task WaitAsync(TimeSpan time, Func<Task<string>> ask)
    {
        string left = "";
        return Until.TrueAsync(
            async () =>
            {
                await Task.Delay(left.Length > 0 ? s_poll : TimeSpan.Zero);
                return (left = await ask()).Length == 0;
            },
            () => $"still left: {left}", time);
    }

    private async Task<ShopReplica> StartAsync(string[] settings)
    {
        _all.Add(await ShopReplica.StartAsync(_all.Count + 1, settings));
        Say($"  replica {_all.Count} has started");
        return _all[^1];
    }

    private PostgreSqlCluster ServerOf(string database) => database == "orders" ? orders : stock;

    private async Task<string[]> PreparedAsync()
    {
        const string Names = "SELECT string_agg(gid, E'\\n') FROM pg_prepared_xacts";
        return string.Join('\n', await Task.WhenAll(orders.ScalarAsync(Names), stock.ScalarAsync(Names)))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private async Task<int[]> RowsAsync(string database) =>
    [
        .. (await ServerOf(database).ScalarAsync("SELECT string_agg(id::text, ' ') FROM t", database))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(row => int.Parse(row, CultureInfo.InvariantCulture)),
    ];
}
