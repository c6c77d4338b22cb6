using System.Globalization;
using Ccr.Demo;
using Npgsql;

namespace Ccr.Databases.Testing;

/// <summary>
/// Three Patroni nodes with one synchronous standby, or two nodes in Patroni's default asynchronous mode. They have an
/// etcd, and HAProxy in front.
/// </summary>
public sealed class PatroniCluster : IAsyncDisposable
{
    private const int LimitMs = 180_000;

    /// <summary>Each question costs Patroni a query.</summary>
    private static readonly TimeSpan PollGap = TimeSpan.FromMilliseconds(500);

    private readonly LocalEtcd _etcd = new(members: 1);
    private readonly string _folder;
    private readonly List<PatroniNode> _nodes;
    private ServerProcess? _proxy;

    private PatroniCluster(string folder, bool isSynchronous)
    {
        _folder = folder;
        _nodes = [.. Enumerable.Range(1, isSynchronous ? 3 : 2).Select(one => new PatroniNode($"node{one}", folder))];
        _nodes.ForEach(node => node.Link = isSynchronous ? null : new TcpProxy(node.Port));
    }

    /// <summary>HAProxy's port on loopback.</summary>
    public int Port { get; } = KeptPort.Take();

    /// <summary>Returns when the standbys are streaming. The superuser is ccr, and no user needs a password.</summary>
    public static async Task<PatroniCluster> StartAsync(bool isSynchronous = true)
    {
        PatroniCluster cluster = new(await Scratch.MakeAsync("ccr-pt-"), isSynchronous);
        try
        {
            await cluster._etcd.StartAsync();
            cluster._nodes.ForEach(node => node.Start(cluster._etcd.Ports[0]));
            cluster.StartProxy();
            await cluster.SettleAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Executes statements as the superuser, and returns the first value as text.</summary>
    public async Task<string> ScalarAsync(string sql, string database = "postgres")
    {
        await using NpgsqlConnection connection =
            new($"Host=127.0.0.1;Port={Port};Username=ccr;Database={database};Pooling=false;Enlist=false");
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        return Convert.ToString(await command.ExecuteScalarAsync(), CultureInfo.InvariantCulture) ?? "";
    }

    /// <summary>A planned switchover to the synchronous standby. Returns when the cluster is whole again.</summary>
    public async Task SwitchOverAsync()
    {
        (PatroniNode primary, PatroniNode next) = ((await FindAsync("primary"))!, (await FindAsync("sync"))!);
        await primary.SwitchOverAsync(next);
        await Until.TrueAsync(() => next.IsAsync("primary"), "the standby is promoted", LimitMs);
        await SettleAsync();
    }

    /// <summary>Kills the primary's node for good. Returns when the two others have settled.</summary>
    public async Task KillPrimaryAsync()
    {
        PatroniNode primary = (await FindAsync("primary"))!;
        _nodes.Remove(primary);
        primary.Dispose();
        await SettleAsync();
    }

    /// <summary>Delays the WAL on its way to the asynchronous standby, until the next failover.</summary>
    public void DelayReplication(TimeSpan delay) => _nodes.ForEach(node => node.Link!.Delay = delay);

    /// <summary>
    /// Kills the primary's node with the WAL that is on its way, and adds a new node once the asynchronous standby is
    /// promoted. The leader's key is deleted at once, instead of at the end of its lease.
    /// </summary>
    public async Task FailOverAsync()
    {
        PatroniNode primary = (await FindAsync("primary"))!;
        primary.Link!.Shut();
        primary.Dispose();
        DelayReplication(TimeSpan.Zero);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using StringContent key = new($$"""{"key": "{{Convert.ToBase64String("/service/shop/leader"u8)}}"}""");
        using HttpResponseMessage deleted =
            await http.PostAsync(new Uri($"http://127.0.0.1:{_etcd.Ports[0]}/v3/kv/deleterange"), key);
        deleted.EnsureSuccessStatusCode();
        await Until.TrueAsync(
            async () =>
            {
                await Task.Delay(PollGap);
                return await FindAsync("primary") is not null;
            },
            "the standby is promoted", LimitMs);
        primary.Link.Open();
        primary.Replace(_etcd.Ports[0]);
        await SettleAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _proxy?.Dispose();
        _nodes.ForEach(node => node.Dispose());
        _nodes.ForEach(node => node.Link?.Dispose());
        _etcd.Dispose();
        await ServerProcess.RunAsync(false, "rm", "-rf", _folder);
    }

    private void StartProxy()
    {
        IEnumerable<string> servers =
            _nodes.Select(one => $"server {one.Name} 127.0.0.1:{one.Port} check port {one.ApiPort}");
        File.WriteAllText(Path.Combine(_folder, "haproxy.cfg"), $"""
            global
                maxconn 1000
                nbthread 1
            listen primary
                mode tcp
                bind 127.0.0.1:{Port}
                timeout connect 5s
                timeout check 10s
                timeout client 30s
                timeout server 30s
                option httpchk GET /primary
                default-server inter 1s fall 3 rise 2 on-marked-down shutdown-sessions
                {string.Join('\n', servers)}

            """);
        _proxy = ServerProcess.Start(
            Path.Combine(_folder, "haproxy.log"), _folder, Prerequisites.Find("haproxy"), "-db", "-f", "haproxy.cfg");
    }

    private async Task<PatroniNode?> FindAsync(string role)
    {
        int found = Array.IndexOf(await Task.WhenAll(_nodes.Select(node => node.IsAsync(role))), true);
        return found < 0 ? null : _nodes[found];
    }

    /// <summary>Waits until the proxy leads to a primary that has all others as its standbys.</summary>
    private Task SettleAsync() => Until.TrueAsync(
        async () =>
        {
            await Task.Delay(PollGap);
            try
            {
                return await FindAsync(_nodes[0].Link is null ? "sync" : "replica") is not null
                    && await ScalarAsync("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")
                        == $"{_nodes.Count - 1}";
            }
            catch (NpgsqlException)
            {
                return false; // the proxy has no primary yet
            }
        },
        () => string.Join(
            '\n', _nodes.Select(node => node.LogTail).Prepend("the cluster has a primary and its standbys")),
        TimeSpan.FromMilliseconds(LimitMs));
}
