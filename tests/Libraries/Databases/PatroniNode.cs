using System.Globalization;
using System.Net.Http.Json;
using Ccr.Demo;

namespace Ccr.Databases.Testing;

/// <summary>One Patroni, and the PostgreSQL server that it runs.</summary>
internal sealed class PatroniNode(string name, string folder) : IDisposable
{
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(2) };

    private ServerProcess? _patroni;

    public string Name => name;

    public int Port { get; } = KeptPort.Take();

    public int ApiPort { get; } = KeptPort.Take();

    /// <summary>Null in synchronous mode. Otherwise the other nodes stream from this one through it.</summary>
    public TcpProxy? Link { get; set; }

    private string DataFolder => Path.Combine(folder, name);

    /// <summary>The last lines that Patroni and its server have logged.</summary>
    public string LogTail => string.Join('\n', File.ReadLines($"{DataFolder}.log").TakeLast(20).Prepend($"{name}:"));

    /// <summary>
    /// The lease is the shortest that Patroni allows. In a failover, the asynchronous standby can be ahead of the
    /// promoted one. It then cannot follow the new primary until Patroni has copied the data again.
    /// </summary>
    public void Start(int etcdPort)
    {
        string configuration = Path.Combine(folder, $"{name}.yml");
        File.WriteAllText(configuration, $"""
            scope: shop
            name: {name}
            etcd3:
              host: 127.0.0.1:{etcdPort}
            watchdog:
              mode: "off"
            restapi:
              listen: 127.0.0.1:{ApiPort}
              connect_address: 127.0.0.1:{ApiPort}
            bootstrap:
              initdb: [no-sync, locale: C, encoding: UTF8, auth: trust]
              dcs:
                synchronous_mode: {Link is null}
                ttl: 20
                loop_wait: 2
                retry_timeout: 9
                postgresql:
                  parameters:
                    max_connections: 200
                    max_prepared_transactions: 200
            postgresql:
              bin_dir: {PostgreSqlPrograms.Directory}
              data_dir: {DataFolder}
              pgpass: {DataFolder}.pgpass
              listen: 127.0.0.1:{Port}
              connect_address: 127.0.0.1:{Link?.Port ?? Port}
              basebackup: [no-sync, checkpoint: fast]
              remove_data_directory_on_diverged_timelines: true
              authentication:
                superuser:
                  username: ccr
                replication:
                  username: replicator
              parameters:
                unix_socket_directories: {folder}
                search_path: public
                shared_buffers: 32MB
                dynamic_shared_memory_type: mmap

            """);
        AppDomain.CurrentDomain.ProcessExit += OnExit;
        _patroni = ServerProcess.Start($"{DataFolder}.log", folder, Prerequisites.Find("patroni"), configuration);
    }

    /// <summary>Asks a health check of Patroni's API, such as "primary" or "sync".</summary>
    public async Task<bool> IsAsync(string role)
    {
        try
        {
            using HttpResponseMessage response = await Http.GetAsync(UrlOf(role));
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false; // it is starting, or was killed
        }
    }

    /// <summary>Has this primary hand over to another node.</summary>
    public async Task SwitchOverAsync(PatroniNode next)
    {
        using JsonContent request = JsonContent.Create(new { leader = name, candidate = next.Name });
        await request.LoadIntoBufferAsync(); // Patroni needs the length
        using HttpResponseMessage response = await Http.PostAsync(UrlOf("switchover"), request);

        // Patroni responds with 503 if it has stopped waiting for a switchover that is still under way.
        if (!response.IsSuccessStatusCode && response.StatusCode != System.Net.HttpStatusCode.ServiceUnavailable)
        {
            throw new InvalidOperationException(await response.Content.ReadAsStringAsync());
        }
    }

    /// <summary>Starts a killed node again, on an empty machine.</summary>
    public void Replace(int etcdPort)
    {
        Directory.Delete(DataFolder, recursive: true);
        Start(etcdPort);
    }

    /// <summary>Kills Patroni and its server, as the loss of their machine would.</summary>
    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= OnExit;
        Interlocked.Exchange(ref _patroni, null)?.Dispose();
        KillServer();
    }

    private Uri UrlOf(string path) => new($"http://127.0.0.1:{ApiPort}/{path}");

    private void OnExit(object? sender, EventArgs e) => Dispose();

    /// <summary>The file can be stale, so the process must also work in this node's directory.</summary>
    private void KillServer()
    {
        string file = Path.Combine(DataFolder, "postmaster.pid");
        if (File.Exists(file) && int.TryParse(File.ReadLines(file).First(), CultureInfo.InvariantCulture, out int pid)
            && new DirectoryInfo($"/proc/{pid}/cwd").LinkTarget == DataFolder)
        {
            ServerProcess.KillDetached(pid);
        }
    }
}
