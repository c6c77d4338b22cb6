using System.Globalization;
using System.Net.Sockets;
using Npgsql;

namespace Ccr.Demo;

/// <summary>
/// What the replicas run among: two PostgreSQL servers, and nginx as the load balancer of both applications. These are
/// at the switch's address. This process is outside that network, and reaches them through Unix sockets.
/// </summary>
internal sealed class Site : IDisposable
{
    /// <summary>Of the sockets in its directory.</summary>
    internal const string LongestName = "/.s.PGSQL.5441";

    internal const string Shop = "shop", Billing = "billing";

    private const string Host = World.Network + ".1";
    private const int BillingPort = 8081, PollMs = 100;

    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(3);

    private readonly World _world;
    private readonly Shell _servers;
    private readonly List<Container> _all = [], _balanced = [];
    private int _containers;

    internal Site(World world)
    {
        _world = world;

        // PostgreSQL does not run as root.
        _servers = new Shell(
            [
                .. world.Entry, "unshare", "--map-user", "65534", "--map-group", "65534", "--ipc", "--pid", "--fork",
                "--kill-child", "--mount-proc",
            ], PathOf("servers.log"));
        Http = new HttpClient(new SocketsHttpHandler { ConnectCallback = ConnectAsync, UseProxy = false })
        {
            BaseAddress = new Uri("http://shop/"),
            DefaultRequestHeaders = { ConnectionClose = true }, // a reload of nginx closes idle connections
        };
        Locks = new RowLocks(ConnectionTo("orders"), ConnectionTo("stock"));
    }

    /// <summary>The shop has the first two, and billing the third.</summary>
    internal static IReadOnlyList<string> Databases { get; } = ["orders", "stock", "accounts"];

    /// <summary>Calls the shop through nginx.</summary>
    internal HttpClient Http { get; }

    internal RowLocks Locks { get; }

    internal static async Task UntilAsync(Func<Task<bool>> condition, string what, CancellationToken cancellation)
    {
        long until = Environment.TickCount64 + (long)WaitMax.TotalMilliseconds;
        while (!await condition().ConfigureAwait(false))
        {
            await Task.Delay(PollMs, cancellation).ConfigureAwait(false);
            if (Environment.TickCount64 > until)
            {
                throw new DemoFailedException($"It took more than {WaitMax.TotalMinutes} minutes until {what}.");
            }
        }
    }

    /// <summary>The replicas that nginx sends requests to, oldest first.</summary>
    internal Container[] ReplicasOf(string role) => [.. _balanced.Where(one => one.Role == role)];

    /// <summary>For this process.</summary>
    internal string ConnectionTo(string database) =>
        new NpgsqlConnectionStringBuilder(ConnectionTo(database, "here")) { Host = _world.Folder }.ConnectionString;

    internal async Task StartAsync(int customers)
    {
        Certificates.Write(_world.Folder, Shop, Billing);
        await Task.WhenAll(Databases.GroupBy(PortOf).Select(server => StartServerAsync(server, customers)))
            .ConfigureAwait(false);
        await BalanceAsync("").ConfigureAwait(false);
    }

    /// <summary>Starts replicas, and gives them to nginx when they are ready.</summary>
    internal async Task AddAsync(string role, int count, CancellationToken cancellation)
    {
        string[] variables =
        [
            $"Ccr__CertificateDirectory={PathOf(role)}",
            .. Databases.Where(name => (name == "accounts") == (role == Billing))
                .Select(name => $"ConnectionStrings__{name}={ConnectionTo(name, Host)}"),
            .. role == Shop ? [$"Ccr__Services__billing=http://{Host}:{BillingPort}/"] : Array.Empty<string>(),
        ];
        Container[] added = [.. Enumerable.Range(0, count).Select(_ => new Container(_world, role, ++_containers))];
        _all.AddRange(added);
        foreach (Container one in added)
        {
            await one.StartAsync(variables).ConfigureAwait(false);
        }

        foreach (Container one in added)
        {
            await UntilAsync(() => IsReadyAsync(one), $"{one.Name} is ready", cancellation).ConfigureAwait(false);
        }

        _balanced.AddRange(added);
        await BalanceAsync("-s reload").ConfigureAwait(false);
    }

    /// <summary>nginx sends it no new requests.</summary>
    internal Task WithdrawAsync(Container replica)
    {
        _balanced.Remove(replica);
        return BalanceAsync("-s reload");
    }

    /// <summary>Deletes a container with all that it has written.</summary>
    internal void Delete(Container replica)
    {
        _all.Remove(replica);
        replica.Dispose();
    }

    internal async Task<bool> IsReadyAsync(Container replica)
    {
        if (replica.HasExited)
        {
            throw new DemoFailedException($"{replica.Name} has stopped by itself: see {replica.Log}.");
        }

        using HttpResponseMessage health =
            await Http.GetAsync(new Uri($"probe/{replica.Address}", UriKind.Relative)).ConfigureAwait(false);
        return health.IsSuccessStatusCode;
    }

    public void Dispose()
    {
        Http.Dispose();
        _all.ForEach(one => one.Dispose());
        _servers.Dispose();
    }

    private static int PortOf(string database) => database == "orders" ? 5441 : 5442;

    private static string ConnectionTo(string database, string host) =>
        $"Host={host};Port={PortOf(database)};Username=shop;Database={database};GSS Encryption Mode=Disable";

    private string PathOf(string name) => Path.Combine(_world.Folder, name);

    private Task StartServerAsync(IGrouping<int, string> databases, int customers)
    {
        string tables = "CREATE TABLE entries (id uuid PRIMARY KEY, customer int NOT NULL); "
            + "CREATE TABLE totals (customer int PRIMARY KEY, orders int NOT NULL); "
            + $"INSERT INTO totals SELECT n, 0 FROM generate_series(1, {customers}) n";
        string settings = $"-h {Host} -k {Shell.Line(_world.Folder)} -c max_prepared_transactions=100 "
            + "-c max_connections=300 -c shared_buffers=32MB -c dynamic_shared_memory_type=mmap";
        string data = PathOf(string.Create(CultureInfo.InvariantCulture, $"postgres-{databases.Key}"));
        return _servers.RunAsync(string.Join(" && ",
        [
            "PATH=$(printf '%s\\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH",
            Shell.Line("export", $"PGDATA={data}", $"PGHOST={_world.Folder}", $"PGPORT={databases.Key}", "PGUSER=shop"),
            "initdb --no-sync --auth trust --no-locale --username shop",
            "echo 'host all shop samenet trust' >>\"$PGDATA/pg_hba.conf\"",
            Shell.Line("pg_ctl", "-s", "-t", "180", "-l", data + ".log", "-o", settings, "start"),
            .. databases.Select(name => $"createdb {name} && {Shell.Line("psql", "-Xq", name, "-c", tables)}"),
        ]));
    }

    /// <summary>Plain round robin: no request is sticky.</summary>
    private Task BalanceAsync(string signal)
    {
        string Servers(string role) => ReplicasOf(role) is [_, ..] replicas
            ? string.Concat(replicas.Select(one => $"server {one.Address}:{Container.Port}; "))
            : "server 127.0.0.1:9 down;";

        File.WriteAllText(PathOf("nginx.conf"), $$"""
            pid nginx.pid; events {}
            http {
              client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp;
              scgi_temp_path temp; access_log off; proxy_connect_timeout 1s; proxy_read_timeout 10s;
              upstream shop { {{Servers(Shop)}} }
              upstream billing { {{Servers(Billing)}} }
              server {
                listen "unix:{{PathOf("shop.sock")}}";
                location / { proxy_pass http://shop; }
                location ~ ^/probe/([0-9.]+)$ { proxy_pass http://$1:{{Container.Port}}/health; }
              }
              server { listen {{Host}}:{{BillingPort}}; location / { proxy_pass http://billing; } }
            }
            """);
        return _servers.RunAsync($"nginx -p {Shell.Line(_world.Folder)} -e nginx.log -c nginx.conf {signal}");
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(PathOf("shop.sock")), cancellation)
                .ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
