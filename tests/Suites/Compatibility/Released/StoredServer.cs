using System.Data.Common;
using Ccr.Ccrctl;
using Ccr.Demo;
using MySqlConnector;
using Npgsql;

namespace Ccr.Released.Tests;

/// <summary>
/// A database server of a release. It runs at its original address. MariaDB and MySQL also get their original host
/// name and data directory, because an outbox holds the messages of a server that has moved.
/// </summary>
internal sealed class StoredServer : IAsyncDisposable
{
    internal const string Release = "84610335", PostgreSql = "postgresql", MariaDb = "mariadb", MySql = "mysql";
    internal const string Programs = "checkpoints xz setpriv /usr/lib/postgresql/15/bin/postgres mariadbd";

    internal const string Bin = "/usr/lib/postgresql/15/bin";

    private static readonly string[] User =
        Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] : [];

    private readonly DirectoryInfo _scratch = TestFolder.Create();
    private readonly Stack<string> _mounts = [];
    private readonly ServerArchive _archive;
    private ServiceProcess? _process;

    private StoredServer(ServerArchive archive) => _archive = archive;

    internal bool IsPostgreSql => _archive.Engine == PostgreSql;

    /// <summary>The beginning of the names of Ccr's tables.</summary>
    internal string Prefix => IsPostgreSql ? "ccr." : "ccr_";

    private string Top => $"ccr-released-{_archive.Release}";

    /// <summary>Starts a server of release 84610335.</summary>
    internal static Task<StoredServer> StartAsync(string engine, Func<StoredServer, Task>? prepare = null) =>
        StartAsync(new ServerArchive(Release, engine), prepare);

    /// <summary>Unpacks an archive, and starts its server.</summary>
    /// <param name="archive">The server's files and settings.</param>
    /// <param name="prepare">Runs between the unpacking and the server's start.</param>
    internal static async Task<StoredServer> StartAsync(ServerArchive archive, Func<StoredServer, Task>? prepare = null)
    {
        StoredServer server = new(archive);
        try
        {
            await server.UnpackAsync();
            await (prepare?.Invoke(server) ?? Task.CompletedTask);
            await server.LaunchAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>The path of a file of the archive.</summary>
    internal string PathOf(string name) => Path.Combine(_scratch.FullName, Top, _archive.Name, name);

    /// <summary>Mounts a file of the archive on another of its paths. That needs root.</summary>
    internal async Task MountAsync(string option, string source, string target)
    {
        if (!File.Exists("/dev/loop-control"))
        {
            throw new MissingPrerequisiteException("a loop device", "sudo modprobe loop");
        }

        await Archive.RunAsync("mount", "-o", option, PathOf(source), PathOf(target));
        _mounts.Push(PathOf(target));
    }

    internal string TextOf(string database) =>
        $"Host={_archive.Host};Port={_archive.Port};Username=shop;Database={database}";

    /// <summary>Names the application, and adds those databases.</summary>
    internal CcrBuilder Configure(CcrBuilder ccr, string application, params string[] databases)
    {
        foreach (string name in databases)
        {
            _ = IsPostgreSql ? ccr.AddPostgreSql(name, TextOf(name)) : ccr.AddMariaDb(name, TextOf(name));
        }

        return ccr.UseName(application);
    }

    /// <summary>The first column of each row, as text.</summary>
    internal async Task<List<string>> ReadAsync(string query, string database = "orders")
    {
        string text = $"{TextOf(database)};Pooling=false";
        await using DbDataSource source = IsPostgreSql ? NpgsqlDataSource.Create(text) : new MySqlDataSource(text);
        await using DbCommand command = source.CreateCommand(query);
        await using DbDataReader reader = await command.ExecuteReaderAsync();
        return [.. reader.Cast<DbDataRecord>().Select(row => $"{row[0]}")];
    }

    /// <summary>The application's committed sales, without those that finished before it was killed.</summary>
    internal Task<List<string>> SalesAsync(string application, string database) => ReadAsync(
        $"SELECT sale FROM sales WHERE application = '{application}' AND sale NOT LIKE 'old%' ORDER BY 1", database);

    /// <summary>Counts the prepared branches of all applications.</summary>
    internal async Task<int> PreparedAsync() =>
        (await ReadAsync(IsPostgreSql ? "SELECT gid FROM pg_prepared_xacts" : "XA RECOVER", _archive.Database)).Count;

    /// <summary>Starts a replica, and waits until it has ended that many branches.</summary>
    internal async Task RecoverAsync(int branches, Action<CcrBuilder> configure)
    {
        int left = await PreparedAsync() - branches;
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(configure);
        await Until.TrueAsync(async () => await PreparedAsync() == left, $"{branches} branches have ended", 120_000);
    }

    /// <summary>Asserts that those databases have the sale "decided", and lack the sale "undecided".</summary>
    internal async Task AssertDecidedAsync(string application, params string[] databases)
    {
        foreach (string database in databases)
        {
            Assert.Equal(["decided"], await SalesAsync(application, database));
        }
    }

    /// <summary>Runs ccrctl on the store.</summary>
    internal Task<(int Code, string Output)> AskAsync(params string[] arguments) => AskInAsync("orders", arguments);

    /// <summary>Runs ccrctl on the store in that database.</summary>
    internal async Task<(int Code, string Output)> AskInAsync(string database, params string[] arguments)
    {
        using StringWriter output = new();
        int code = await CommandLine.RunAsync(
            [.. arguments, "--store", TextOf(database), "--kind", _archive.Engine],
            new Terminal(output, output, TextReader.Null, interactive: false), CancellationToken.None);
        return (code, output.ToString());
    }

    public async ValueTask DisposeAsync()
    {
        if (IsPostgreSql && _process is { HasExited: false })
        {
            // SIGKILL would leave the server's shared memory behind.
            await Archive.RunAsync(
                [.. User, $"{Bin}/pg_ctl", "stop", "-s", "-m", "immediate", "-D", PathOf(_archive.Data)]);
        }

        _process?.Dispose();
        foreach (string mount in _mounts)
        {
            await Archive.RunAsync("umount", "--lazy", mount);
        }

        _scratch.Delete(recursive: true);
    }

    private async Task UnpackAsync()
    {
        await Archive.UnpackAsync(_archive.Name, _scratch.CreateSubdirectory(Top).FullName, _archive.Release);
        if (Environment.IsPrivilegedProcess)
        {
            await Archive.RunAsync("chown", "-R", "nobody:nogroup", _scratch.FullName);
        }
    }

    private string MySqlScript()
    {
        string program = _archive.Engine == MariaDb ? "mariadbd --no-defaults --innodb-log-file-size=4M"
            : $"'{Prerequisites.Find("mysql-server-8.4/bin/mysqld")}' --no-defaults --innodb-redo-log-capacity=8M "
                + "--mysqlx=OFF --skip-log-bin";
        return $"""
            mount --rbind . /var/tmp && hostname db && exec {program} --user=root --tmpdir=/var/tmp \
            --datadir=/var/tmp/{Top}/{_archive.Name}/{_archive.Data} --socket=server.sock \
            --port={_archive.Port} --skip-name-resolve --innodb-buffer-pool-size=16M \
            --bind-address={_archive.Host} {string.Join(' ', _archive.Settings)}
            """;
    }

    private async Task LaunchAsync()
    {
        string[] command = IsPostgreSql
            ? [$"{Bin}/postgres", "-D", PathOf(_archive.Data), "-h", _archive.Host, "-p", $"{_archive.Port}",
                "-k", "", "--max_prepared_transactions=100", "--shared_buffers=8MB", .. _archive.Settings]
            : ["unshare", "--map-root-user", "--mount", "--uts", "sh", "-c", MySqlScript()];
        string log = Path.Combine(_scratch.FullName, "log");
        _process = ServiceProcess.Start(
            [.. User, "env", "-u", "TMPDIR", "-C", _scratch.FullName, "PATH=/usr/bin:/bin:/usr/sbin", .. command],
            null, log);
        await Until.TrueAsync(
            async () => _process.HasExited || await Record.ExceptionAsync(PreparedAsync) is null,
            () => File.ReadAllText(log), Wait.Limit * 4);
        Assert.False(_process.HasExited, await File.ReadAllTextAsync(log));
    }
}
