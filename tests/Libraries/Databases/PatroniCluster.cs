using System.Globalization;
using Ccr.Demo;
using Npgsql;

namespace Ccr.Databases.Testing;

/// <summary>Three Patroni nodes with one synchronous standby, an etcd, and HAProxy in front.</summary>
public sealed class PatroniCluster : IAsyncDisposable
{
    private const int LimitMs = 180_000;

    private readonly LocalEtcd _etcd = new(members: 1);
    private readonly string _folder;
    private readonly List<PatroniNode> _nodes;
    private ServerProcess? _proxy;

    private PatroniCluster(string folder) =>
        (_folder, _nodes) = (folder, [.. Enumerable.Range(1, 3).Select(one => new PatroniNode($"node{one}", folder))]);

    /// <summary>HAProxy's port on loopback.</summary>
    public int Port { get; } = KeptPort.Take();

    /// <summary>Returns when both standbys are streaming. The superuser is ccr, and no user needs a password.</summary>
    public static async Task<PatroniCluster> StartAsync()
    {
        PatroniCluster cluster = new(await Scratch.MakeAsync("ccr-pt-"));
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

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _proxy?.Dispose();
        _nodes.ForEach(node => node.Dispose());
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
            await Until.PassedAsync(TimeSpan.FromMilliseconds(500)); // each question costs Patroni a query
            try
            {
                return await FindAsync("sync") is not null
                    && await ScalarAsync("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")
                        == $"{_nodes.Count - 1}";
            }
            catch (NpgsqlException)
            {
                return false; // the proxy has no primary yet
            }
        },
        () => string.Join(
            '\n', _nodes.Select(node => node.LogTail).Prepend("the cluster has a primary and a synchronous standby")),
        TimeSpan.FromMilliseconds(LimitMs));
}
