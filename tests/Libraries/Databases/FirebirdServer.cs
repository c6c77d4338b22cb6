using System.Net.NetworkInformation;
using Ccr.Demo;

namespace Ccr.Databases.Testing;

/// <summary>Debian's Firebird on loopback, with one database and with its default settings.</summary>
public sealed class FirebirdServer : IDisposable
{
    private readonly string _program = Prerequisites.Find("firebird");
    private readonly string _directory;
    private readonly int _port = KeptPort.Take();
    private ServerProcess? _process;

    private FirebirdServer(string directory) => _directory = directory;

    /// <summary>The database, for its administrator.</summary>
    public string ConnectionString =>
        $"DataSource=127.0.0.1;Port={_port};Database={_directory}/shop.fdb;User=SYSDBA;Password=example";

    private string[] InDirectory => ["env", $"FIREBIRD={_directory}", $"FIREBIRD_LOCK={_directory}"];

    /// <summary>Creates a server in a scratch directory, and starts it.</summary>
    public static async Task<FirebirdServer> StartNewAsync()
    {
        string isql = Prerequisites.Find("isql-fb"), directory = await Scratch.MakeAsync("ccr-fb-");
        FirebirdServer server = new(directory);
        string installed = Directory.GetDirectories("/usr/lib", "*-linux-gnu").Select(lib => $"{lib}/firebird")
            .Where(Directory.Exists).SelectMany(Directory.GetDirectories).First();
        foreach (string part in new[] { "plugins", "intl", "lib", "firebird.msg", "plugins.conf" })
        {
            File.CreateSymbolicLink($"{directory}/{part}", $"{installed}/{part}");
        }

        await File.WriteAllTextAsync($"{directory}/firebird.conf", $"""
            RemoteBindAddress = 127.0.0.1
            RemoteServicePort = {server._port}
            SecurityDatabase = {directory}/users.fdb
            """);
        await File.WriteAllTextAsync($"{directory}/create.sql", $"""
            CREATE DATABASE '{directory}/users.fdb'; CREATE USER SYSDBA PASSWORD 'example'; COMMIT;
            CREATE DATABASE '{directory}/shop.fdb'; COMMIT;
            """);
        await ServerProcess.RunAsync(
            true, [.. server.InDirectory, isql, "-q", "-user", "SYSDBA", "-i", $"{directory}/create.sql"]);
        await server.RestartAsync();
        return server;
    }

    /// <summary>Kills the server with SIGKILL, and starts it again.</summary>
    public async Task RestartAsync()
    {
        _process?.Dispose();
        _process = ServerProcess.Start($"{_directory}/log", _directory, [.. InDirectory, _program]);
        await Until.TrueAsync(
            () => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(at => at.Port == _port),
            $"Firebird in {_directory} listens");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _process?.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}
