using System.Globalization;
using Ccr.Demo;
using Npgsql;

namespace Ccr.Databases.Testing;

/// <summary>
/// A PostgreSQL cluster of its own: Unix socket and loopback, fsync on, trust, superuser "ccr", database "postgres".
/// </summary>
public sealed class PostgreSqlCluster : IAsyncDisposable
{
    /// <summary>
    /// DROP DATABASE waits for a checkpoint, which flushes 300 files for each database that tests have created since
    /// the last one. On a busy disk that takes longer than the driver's 30 s.
    /// </summary>
    private const string Administrator = "Pooling=false;Enlist=false;Command Timeout=300";

    private readonly string _folder;
    private readonly string[] _settings;
    private string _programs = PostgreSqlPrograms.Directory;
    private ServerProcess? _process;

    private PostgreSqlCluster(string folder, int port, string[] settings) =>
        (_folder, Port, _settings) = (folder, port, settings);

    /// <summary>The TCP port on 127.0.0.1, which also names the Unix socket.</summary>
    public int Port { get; }

    /// <summary>The folder of the Unix socket: "Host" for Npgsql.</summary>
    public string SocketFolder => _folder;

    /// <summary>The cluster's data.</summary>
    public string DataFolder => Path.Combine(_folder, "data");

    /// <summary>What the server wrote.</summary>
    public string LogFile => Path.Combine(_folder, "log");

    /// <summary>The postmaster's process.</summary>
    public int Pid => _process?.Pid ?? throw new InvalidOperationException("The cluster does not run.");

    /// <summary>Makes a cluster and starts it; settings as "name=value" come after the usual ones.</summary>
    public static Task<PostgreSqlCluster> StartNewAsync(params string[] settings) =>
        HostedPostgreSql.IsUsed ? HostedPostgreSql.StartAsync(settings) : StartOrdinaryAsync(settings);

    /// <summary>The same for a test that needs a superuser or the WAL functions in every run.</summary>
    public static async Task<PostgreSqlCluster> StartOrdinaryAsync(params string[] settings)
    {
        string server = PostgreSqlPrograms.Find("postgres");
        string template = await Scratch.TemplateAsync(server, data => ServerProcess.RunAsync(
            true, PostgreSqlPrograms.Find("initdb"), "-D", data, "-U", "ccr", "-A", "trust", "-N", "-E", "UTF8",
            "--locale=C"));
        string folder = await Scratch.MakeAsync("ccr-pg-");
        await Scratch.CopyAsync(template, folder);
        PostgreSqlCluster cluster = new(folder, KeptPort.Take(), settings);
        await cluster.StartAsync();
        return cluster;
    }

    /// <summary>A connection string over the Unix socket.</summary>
    public string ConnectionString(string database = "postgres", string more = "") =>
        $"Host={_folder};Port={Port};Username=ccr;Database={database};{more}";

    /// <summary>A connection string over TCP.</summary>
    public string TcpConnectionString(string database = "postgres", string more = "") =>
        $"Host=127.0.0.1;Port={Port};Username=ccr;Database={database};{more}";

    /// <summary>Executes statements on a connection of its own.</summary>
    public Task ExecuteAsync(string sql, string database = "postgres") => ExecuteAsync(sql, database, "ccr");

    /// <summary>The same as another user.</summary>
    public async Task ExecuteAsync(string sql, string database, string user)
    {
        await using NpgsqlConnection connection = new(ConnectionString(database, $"{Administrator};Username={user}"));
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>The first column of the first row, as text; "" for none.</summary>
    public async Task<string> ScalarAsync(string sql, string database = "postgres")
    {
        await using NpgsqlConnection connection = new(ConnectionString(database, Administrator));
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        return Convert.ToString(await command.ExecuteScalarAsync(), CultureInfo.InvariantCulture) ?? "";
    }

    /// <summary>Starts the cluster, and returns when it takes connections.</summary>
    public async Task StartAsync()
    {
        _process?.Dispose();
        List<string> command =
        [
            Path.Combine(_programs, "postgres"), "-D", DataFolder, "-k", _folder, "-p",
            Port.ToString(CultureInfo.InvariantCulture),
        ];
        string[] usual =
        [
            "listen_addresses=127.0.0.1", "max_prepared_transactions=300", "max_connections=200", "shared_buffers=32MB",
            "max_wal_size=256MB", "autovacuum=off", "log_checkpoints=off", "lc_messages=C", "jit=off",
            "dynamic_shared_memory_type=mmap", // in the folder: a killed server leaves nothing in /dev/shm
            "search_path=no_schema,public", // as the default is for any role but ccr
        ];
        foreach (string setting in (IEnumerable<string>)[.. usual, .. _settings])
        {
            command.AddRange(["-c", setting]);
        }

        ServerProcess process = ServerProcess.Start(LogFile, _folder, [.. command]);
        _process = process;
        await Until.TrueAsync(() => IsReady(process), $"PostgreSQL in {_folder} takes connections");
        NpgsqlConnection.ClearAllPools();
    }

    /// <summary>
    /// Starts the stopped cluster as a standby, as after a switch of roles: its address is the same, and it follows.
    /// </summary>
    public async Task StartAsStandbyAsync()
    {
        string signal = Path.Combine(DataFolder, "standby.signal");
        await File.WriteAllTextAsync(signal, "");
        await Scratch.OwnAsync(signal);
        await StartAsync();
    }

    /// <summary>Makes the standby a primary.</summary>
    public Task PromoteAsync() => ExecuteAsync("SELECT pg_promote()");

    /// <summary>Copies the stopped cluster: a standby that hears of nothing which is done from now on.</summary>
    public Task KeepStandbyAsync() =>
        ServerProcess.RunAsync(false, "cp", "-a", DataFolder, StandbyFolder);

    /// <summary>The primary is lost, and the standby that was kept takes its place, and its address.</summary>
    public async Task FailOverAsync()
    {
        await KillAsync();
        Directory.Delete(DataFolder, recursive: true);
        Directory.Move(StandbyFolder, DataFolder);
        await StartAsStandbyAsync();
        await PromoteAsync();
    }

    /// <summary>
    /// Kill -9 of every process of the server: what a crash of the machine leaves, but for the page cache.
    /// </summary>
    public Task KillAsync() => _process!.KillAllAsync();

    /// <summary>A fast shutdown: sessions are ended, a checkpoint is written.</summary>
    public async Task StopAsync()
    {
        _process!.Signal(2);
        await _process.ExitedAsync();
    }

    /// <summary>Makes a base backup. The copy has its own port, and is not started.</summary>
    public async Task<PostgreSqlCluster> CopyAsync(params string[] settings)
    {
        PostgreSqlCluster copy = new(await Scratch.MakeAsync("ccr-pg-"), KeptPort.Take(), [.. _settings, .. settings])
        {
            _programs = _programs,
        };
        await ServerProcess.RunAsync(
            true, Path.Combine(_programs, "pg_basebackup"), "-h", _folder, "-p", $"{Port}", "-U", "ccr",
            "-D", copy.DataFolder, "-N", "-c", "fast");
        return copy;
    }

    /// <summary>Recovers a copy of this base backup to a restore point, from the original's WAL.</summary>
    public async Task<PostgreSqlCluster> RecoverAsync(PostgreSqlCluster original, string point)
    {
        string[] settings =
        [
            .. _settings, $"restore_command=cp {original.DataFolder}/pg_wal/%f %p", $"recovery_target_name={point}",
            "recovery_target_action=promote", "fsync=off",
        ];
        PostgreSqlCluster copy = new(await Scratch.MakeAsync("ccr-pg-"), KeptPort.Take(), settings)
        {
            _programs = _programs,
        };
        await ServerProcess.RunAsync(false, "cp", "-a", DataFolder, copy.DataFolder);
        await ServerProcess.RunAsync(true, "touch", Path.Combine(copy.DataFolder, "recovery.signal"));
        await copy.StartAsync();
        await Until.TrueAsync(async () => await copy.ScalarAsync("SELECT pg_is_in_recovery()") == "False", "promotion");
        return copy;
    }

    /// <summary>Runs pg_upgrade, which gives the cluster a new identity.</summary>
    /// <param name="server">The program "postgres" of the new version. Null: the version stays.</param>
    public async Task UpgradeAsync(string? server = null)
    {
        (string old, string next) = (_programs, Path.Combine(_folder, "next"));
        bool hasChecksums = await ScalarAsync("SHOW data_checksums") == "on";
        _programs = Path.GetDirectoryName(server) ?? old;
        await StopAsync();

        // Both clusters must agree on checksums. Version 18 turns them on, and is the first with the option.
        string[] checksums = hasChecksums ? ["-k"] : server is null ? [] : ["--no-data-checksums"];
        await ServerProcess.RunAsync(
            true,
            [
                Path.Combine(_programs, "initdb"), "-D", next, "-U", "ccr", "-A", "trust", "-N", "-E", "UTF8",
                "--locale=C", .. checksums,
            ]);
        await ServerProcess.RunAsync(
            true, "sh", "-c", "cd \"$0\" && exec \"$@\"", _folder, Path.Combine(_programs, "pg_upgrade"), "-b", old,
            "-B", _programs, "-d", DataFolder, "-D", next, "-U", "ccr", "-N", "-o", "--fsync=off");
        Directory.Delete(DataFolder, recursive: true);
        Directory.Move(next, DataFolder);
        await StartAsync();
    }

    /// <summary>SIGSTOP to every process of the server.</summary>
    public void Pause() => _process!.SignalAll(19);

    /// <summary>SIGCONT to every process of the server.</summary>
    public void Continue() => _process!.SignalAll(18);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _process?.Dispose();
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    private string StandbyFolder => Path.Combine(_folder, "standby");

    private bool IsReady(ServerProcess process)
    {
        if (process.HasExited)
        {
            throw new InvalidOperationException($"PostgreSQL ended: {File.ReadAllText(LogFile)}");
        }

        try
        {
            // The eighth line of postmaster.pid is the state.
            string[] lines = File.ReadAllLines(Path.Combine(DataFolder, "postmaster.pid"));
            return lines.Length >= 8 && lines[7].Trim() is "ready" or "standby"
                && lines[0] == process.Pid.ToString(CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            return false; // not written yet
        }
    }
}
