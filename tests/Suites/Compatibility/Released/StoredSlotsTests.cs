using System.Data.Common;
using Ccr.Demo;
using MySqlConnector;
using Npgsql;

namespace Ccr.Released.Tests;

/// <summary>
/// Three replicas of release 53056bd were killed. For kiosk's sale "half", the database orders has decided. For shop,
/// the sale "decided" has a commit record in its slot, and "undecided" has none.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs("xz /usr/lib/postgresql/15/bin/postgres mariadbd etcd")]
public sealed class StoredSlotsTests : IDisposable
{
    internal const string Release = "53056bd", EtcdUrl = "http://127.0.0.1:26473";

    internal static readonly string[] Etcd =
    [
        "etcd", "--data-dir=member", $"--listen-client-urls={EtcdUrl}", $"--advertise-client-urls={EtcdUrl}",
        "--listen-peer-urls=http://127.0.0.1:26474",
    ];

    private static readonly string[] Databases = ["orders", "stock"];

    private readonly DirectoryInfo _scratch = TestFolder.Create();
    private StoredCluster? _postgres;

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mariadb")]
    [InlineData("etcd")]
    public async Task One_replica_recovers_all_slots_of_its_application_and_no_other(string store)
    {
        await Archive.UnpackAsync(store, _scratch.FullName, Release);
        await Archive.RunAsync("chmod", "-R", "a+rwX", _scratch.FullName);
        string data = Path.Combine(_scratch.FullName, store, "server");
        await using StoredCluster? postgres = _postgres = store == "postgresql" ? new(data, 26471) : null;
        await Archive.RunAsync("chmod", postgres is null ? "777" : "700", data);
        await (postgres?.StartAsync() ?? Task.CompletedTask);
        using ServiceProcess? etcd = store == "etcd" ? Start(store, Etcd) : null;
        using ServiceProcess? maria = postgres is not null ? null : Start(
            store, "mariadbd", "--no-defaults", $"--datadir={data}", "--socket=server.sock", "--port=26472",
            "--bind-address=127.0.0.1", "--skip-name-resolve", "--innodb-log-file-size=4M", $"--tmpdir={data}");
        await Until.TrueAsync(async () => await Record.ExceptionAsync(PreparedAsync) is null, "the server", 120_000);
        Assert.Equal(5, await PreparedAsync());

        foreach ((string application, int left) in new[] { ("kiosk", 4), ("shop", 0) })
        {
            await using CcrRuntime ccr = await StartAsync(store, application);
            await Until.TrueAsync(async () => await PreparedAsync() == left, $"{application} recovers", 120_000);
            await ApplicationLogTests.SellAsync(ccr);
        }

        foreach (string database in Databases)
        {
            List<string> sales = await ReadAsync(database, "SELECT sale FROM sales ORDER BY 1");
            Assert.Equal(["decided", "half"], sales.Where(sale => sale is "half" or "decided" or "undecided"));
            Assert.Equal((44, 2), (sales.Count, sales.Count(sale => sale == "later")));
        }
    }

    public void Dispose() => _scratch.Delete(recursive: true);

    private ServiceProcess Start(string store, params string[] command)
    {
        string[] user =
            Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] : [];
        string directory = Path.Combine(_scratch.FullName, store), path = Environment.GetEnvironmentVariable("PATH")!;
        return ServiceProcess.Start(
            [.. user, "env", "-C", directory, $"PATH={path}:/usr/sbin", .. command], null, $"{directory}.{command[0]}");
    }

    private Task<CcrRuntime> StartAsync(string store, string application) => CcrRuntime.StartAsync(ccr =>
    {
        foreach (string name in Databases)
        {
            _ = _postgres is null ? ccr.AddMariaDb(name, TextOf(name)) : ccr.AddPostgreSql(name, TextOf(name));
        }

        _ = store == "etcd" ? ccr.UseName(application).UseCluster($"{EtcdUrl}/released") : ccr.UseName(application);
    });

    private string TextOf(string database) =>
        $"{_postgres?.ConnectionString ?? "Server=127.0.0.1;Port=26472;User ID=shop"};Database={database}";

    private async Task<int> PreparedAsync() =>
        (await ReadAsync("orders", _postgres is null ? "XA RECOVER" : "SELECT gid FROM pg_prepared_xacts")).Count;

    private async Task<List<string>> ReadAsync(string database, string query)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(50)); // each query opens a connection
        string text = $"{TextOf(database)};Pooling=false";
        await using DbDataSource source = _postgres is null ? new MySqlDataSource(text) : NpgsqlDataSource.Create(text);
        await using DbCommand command = source.CreateCommand(query);
        await using DbDataReader reader = await command.ExecuteReaderAsync();
        return [.. reader.Cast<DbDataRecord>().Select(row => $"{row[0]}")];
    }
}
