using System.Data.Common;
using Ccr.Ccrctl;
using Ccr.Demo;
using MySqlConnector;
using Npgsql;

namespace Ccr.Released.Tests;

/// <summary>
/// The PostgreSQL or MariaDB server of release 84610335. It runs at its original address. MariaDB also gets its
/// original host name and data directory, because an outbox holds the messages of a server that has moved.
/// </summary>
internal sealed class StoredServer : IAsyncDisposable
{
    internal const string Release = "84610335", PostgreSql = "postgresql", MariaDb = "mariadb";
    internal const string Programs = "checkpoints xz setpriv /usr/lib/postgresql/15/bin/postgres mariadbd";

    private const string Top = $"ccr-released-{Release}", Bin = "/usr/lib/postgresql/15/bin";
    private const string StartMariaDb = $"""
        mount --rbind . /var/tmp && hostname db && exec mariadbd --no-defaults --user=root \
        --datadir=/var/tmp/{Top}/mariadb/server --socket=server.sock --bind-address=127.0.0.2 --port=26502 \
        --skip-name-resolve --innodb-log-file-size=4M --innodb-buffer-pool-size=16M --tmpdir=/var/tmp
        """;

    private static readonly string[] User =
        Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] : [];

    private readonly DirectoryInfo _scratch = TestFolder.Create();
    private readonly Stack<string> _mounts = [];
    private readonly string _engine;
    private ServiceProcess? _process;

    private StoredServer(string engine) => _engine = engine;

    internal bool IsPostgreSql => _engine == PostgreSql;

    /// <summary>The beginning of the names of Ccr's tables.</summary>
    internal string Prefix => IsPostgreSql ? "ccr." : "ccr_";

    /// <summary>Unpacks an archive, and starts its server.</summary>
    /// <param name="engine">The name of the archive.</param>
    /// <param name="prepare">Runs between the unpacking and the server's start.</param>
    internal static async Task<StoredServer> StartAsync(string engine, Func<StoredServer, Task>? prepare = null)
    {
        StoredServer server = new(engine);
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
    internal string PathOf(string name) => Path.Combine(_scratch.FullName, Top, _engine, name);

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
        $"Host=127.0.0.2;Port={(IsPostgreSql ? 26501 : 26502)};Username=shop;Database={database}";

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
        (await ReadAsync(IsPostgreSql ? "SELECT gid FROM pg_prepared_xacts" : "XA RECOVER")).Count;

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
    internal async Task<(int Code, string Output)> AskAsync(params string[] arguments)
    {
        using StringWriter output = new();
        int code = await CommandLine.RunAsync(
            [.. arguments, "--store", TextOf("orders"), "--kind", _engine],
            new Terminal(output, output, TextReader.Null, interactive: false), CancellationToken.None);
        return (code, output.ToString());
    }

    public async ValueTask DisposeAsync()
    {
        if (IsPostgreSql && _process is { HasExited: false })
        {
            // SIGKILL would leave the server's shared memory behind.
            await Archive.RunAsync([.. User, $"{Bin}/pg_ctl", "stop", "-s", "-m", "immediate", "-D", PathOf("server")]);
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
        await Archive.UnpackAsync(_engine, _scratch.CreateSubdirectory(Top).FullName, Release);
        if (Environment.IsPrivilegedProcess)
        {
            await Archive.RunAsync("chown", "-R", "nobody:nogroup", _scratch.FullName);
        }
    }

    private async Task LaunchAsync()
    {
        string[] command = IsPostgreSql
            ? [$"{Bin}/postgres", "-D", PathOf("server"), "-h", "127.0.0.2", "-p", "26501", "-k", "",
                "--max_prepared_transactions=100", "--shared_buffers=8MB"]
            : ["unshare", "--map-root-user", "--mount", "--uts", "sh", "-c", StartMariaDb];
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
