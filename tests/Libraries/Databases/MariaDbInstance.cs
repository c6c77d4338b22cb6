using System.Globalization;
using System.Transactions;
using Ccr.Demo;
using MySqlConnector;

namespace Ccr.Databases.Testing;

/// <summary>
/// A MariaDB server of its own: Unix socket and loopback, every commit flushed, user "root" without a password,
/// database "test". It is MySQL when <see cref="CondaServers"/> are used.
/// </summary>
public sealed class MariaDbInstance : IAsyncDisposable
{
    private const string Usual = "Pooling=false;AutoEnlist=false";
    private const string MySqlLogSize = "innodb-redo-log-capacity=16M";

    private readonly string _folder;
    private readonly string[] _settings;
    private ServerProcess? _process;

    private MariaDbInstance(bool isMySql, string folder, int port, string[] settings) =>
        (IsMySql, _folder, Port, _settings) = (isMySql, folder, port, settings);

    /// <summary>True for MySQL, false for MariaDB.</summary>
    public bool IsMySql { get; }

    /// <summary>The global privileges without which a user cannot take part.</summary>
    public string RequiredPrivileges => IsMySql ? "PROCESS, XA_RECOVER_ADMIN" : "PROCESS";

    /// <summary>The privilege to end the sessions of other users.</summary>
    public string KillPrivilege => IsMySql ? "CONNECTION_ADMIN" : "CONNECTION ADMIN";

    /// <summary>The TCP port on 127.0.0.1.</summary>
    public int Port { get; }

    /// <summary>The Unix socket.</summary>
    public string Socket => Path.Combine(_folder, "socket");

    /// <summary>What the server wrote.</summary>
    public string LogFile => Path.Combine(_folder, "log");

    /// <summary>The server's process.</summary>
    public int Pid => _process?.Pid ?? throw new InvalidOperationException("The server does not run.");

    /// <summary>Makes a server and starts it; settings as "name=value" come after the usual ones.</summary>
    public static Task<MariaDbInstance> StartNewAsync(params string[] settings) =>
        StartNewAsync(CondaServers.AreUsed, settings);

    /// <summary>The same for a test that always needs MySQL.</summary>
    public static Task<MariaDbInstance> StartMySqlAsync(params string[] settings) => StartNewAsync(true, settings);

    /// <summary>A connection string for <see cref="MySqlConnection"/> over the Unix socket.</summary>
    public string ConnectionString(string database = "test", string more = "") =>
        $"Server={Socket};Protocol=Unix;User ID=root;Database={database};{Usual};{more}";

    /// <summary>A connection string over TCP.</summary>
    public string TcpConnectionString(string database = "test", string more = "") =>
        $"Server=127.0.0.1;Port={Port};User ID=root;Database={database};{Usual};{more}";

    /// <summary>Executes statements on a connection of its own.</summary>
    public async Task ExecuteAsync(string sql, string database = "test")
    {
        using TransactionScope outside = Suppress();
        await using MySqlConnection connection = new(ConnectionString(database));
        await connection.OpenAsync(CancellationToken.None);
        await using MySqlCommand command = new() { Connection = connection, CommandText = sql };
        await command.ExecuteNonQueryAsync(CancellationToken.None);
    }

    /// <summary>The first column of the first row, as text; "" for none.</summary>
    public async Task<string> ScalarAsync(string sql, string database = "test")
    {
        using TransactionScope outside = Suppress();
        await using MySqlConnection connection = new(ConnectionString(database));
        await connection.OpenAsync(CancellationToken.None);
        await using MySqlCommand command = new() { Connection = connection, CommandText = sql };
        return Convert.ToString(
            await command.ExecuteScalarAsync(CancellationToken.None), CultureInfo.InvariantCulture) ?? "";
    }

    /// <summary>A counter of SHOW GLOBAL STATUS.</summary>
    public async Task<int> StatusAsync(string name)
    {
        await using MySqlConnection connection = new(ConnectionString(""));
        await connection.OpenAsync(CancellationToken.None);
        await using MySqlCommand command = new($"SHOW GLOBAL STATUS LIKE '{name}'", connection);
        await using MySqlDataReader row = await command.ExecuteReaderAsync(CancellationToken.None);
        await row.ReadAsync(CancellationToken.None);
        return int.Parse(row.GetString(1), CultureInfo.InvariantCulture);
    }

    /// <summary>Starts the server, and returns when it takes connections.</summary>
    public async Task StartAsync()
    {
        _process?.Dispose();
        string[] usual =
        [
            $"datadir={Path.Combine(_folder, "data")}", $"socket={Socket}",
            $"port={Port.ToString(CultureInfo.InvariantCulture)}", "bind-address=127.0.0.1",
            $"pid-file={Path.Combine(_folder, "pid")}", OwnTemporaryFiles(_folder), "innodb-buffer-pool-size=64M",
            "innodb-flush-log-at-trx-commit=1", "max-connections=300", "lc-messages=en_US",
            .. IsMySql ? [MySqlLogSize, "mysqlx=OFF"] : new[] { "innodb-log-file-size=16M", "skip-name-resolve" },
        ];
        string[] command = [ProgramOf(IsMySql), "--no-defaults", .. usual.Concat(_settings).Select(s => $"--{s}")];
        ServerProcess process = ServerProcess.Start(LogFile, _folder, command);
        _process = process;
        await Until.TrueAsync(() => IsReadyAsync(process), $"MariaDB in {_folder} takes connections");
    }

    /// <summary>Starts a copy of this stopped server, with an identity of its own.</summary>
    public async Task<MariaDbInstance> CopyAsync(params string[] settings)
    {
        MariaDbInstance copy = new(IsMySql, await Scratch.MakeAsync("ccr-my-"), KeptPort.Take(), settings);
        await Scratch.CopyAsync(_folder, copy._folder);
        File.Delete(Path.Combine(copy._folder, "data", "auto.cnf"));
        await copy.StartAsync();
        return copy;
    }

    /// <summary>Kill -9.</summary>
    public Task KillAsync() => _process!.KillAllAsync();

    /// <summary>A shutdown in order.</summary>
    public async Task StopAsync()
    {
        _process!.Signal(15);
        await _process.ExitedAsync();
    }

    /// <summary>SIGSTOP.</summary>
    public void Pause() => _process!.SignalAll(ServerProcess.Stop);

    /// <summary>SIGCONT.</summary>
    public void Continue() => _process!.SignalAll(ServerProcess.Continue);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _process?.Dispose();
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    private static string ProgramOf(bool isMySql) => Prerequisites.Find(isMySql ? CondaServers.MySql : "mariadbd");

    /// <summary>A server deletes all temporary tables in this directory at its start, also another server's.</summary>
    private static string OwnTemporaryFiles(string folder) => $"tmpdir={folder}";

    private static async Task<MariaDbInstance> StartNewAsync(bool isMySql, string[] settings)
    {
        string template = await Scratch.TemplateAsync(ProgramOf(isMySql), isMySql ? InstallMySqlAsync : InstallAsync);
        string folder = await Scratch.MakeAsync("ccr-my-");
        await Scratch.CopyAsync(template, folder);
        MariaDbInstance instance = new(isMySql, folder, KeptPort.Take(), settings);
        await instance.StartAsync();
        await instance.ExecuteAsync("CREATE DATABASE IF NOT EXISTS test", "");
        return instance;
    }

    private static async Task InstallMySqlAsync(string data)
    {
        await ServerProcess.RunAsync(
            true, ProgramOf(isMySql: true), "--no-defaults", "--initialize-insecure", $"--datadir={data}",
            $"--{MySqlLogSize}", $"--{OwnTemporaryFiles(Path.GetDirectoryName(data)!)}");
        File.Delete(Path.Combine(data, "auto.cnf")); // each copy needs its own server_uuid, for replication
    }

    private static async Task InstallAsync(string data)
    {
        const string Installer = "mariadb-install-db";
        string beside = Path.Combine(Path.GetDirectoryName(ProgramOf(isMySql: false))!, Installer); // Homebrew's
        await ServerProcess.RunAsync(true, "mkdir", data);
        await ServerProcess.RunAsync(
            true, File.Exists(beside) ? beside : Installer, "--no-defaults", $"--datadir={data}",
            "--auth-root-authentication-method=normal", $"--{OwnTemporaryFiles(Path.GetDirectoryName(data)!)}",
            "--skip-test-db", "--innodb-log-file-size=16M");
    }

    private async Task<bool> IsReadyAsync(ServerProcess process)
    {
        if (process.HasExited)
        {
            throw new InvalidOperationException($"MariaDB ended: {await File.ReadAllTextAsync(LogFile)}");
        }

        try
        {
            return File.Exists(Socket) && await ScalarAsync("SELECT 1", "") == "1";
        }
        catch (MySqlException)
        {
            return false; // not yet
        }
    }

    /// <summary>Declares a write in a transaction's work. Without a pool, Ccr cannot see AutoEnlist=false.</summary>
    private static TransactionScope Suppress() =>
        new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
}
