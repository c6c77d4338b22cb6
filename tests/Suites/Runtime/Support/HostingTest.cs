using System.Data.Common;
using System.Transactions;
using Ccr.CcrManager;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Tests;

/// <summary>Gives each test a folder, databases and an observer of its own.</summary>
[Collection(nameof(Servers))]
public abstract class HostingTest(Servers servers, ITestOutputHelper output) : IDisposable
{
    private static int s_databases;
    private readonly List<TcpProxy> _gates = [];

    protected string Folder { get; } = CreateFolder();

    /// <summary>The directory of the application "shop" when it names none.</summary>
    protected string UsualRoot => Path.Combine(Folder, "data", "ccr", "shop");

    protected string NodeFolder => Path.Combine(Folder, "tokyo");

    /// <summary>For a test that needs any log. The portable code keeps it in a database.</summary>
    protected string[] LogSetting => Prerequisites.IsLinux ? [$"Ccr:LogFolder={Folder}"] : [];

    protected PostgreSqlCluster PostgreSql => servers.PostgreSql;

    protected MariaDbInstance MariaDb => servers.MariaDb;

    protected Observer Seen { get; } = new();

    /// <summary>A class that adds <see cref="IAsyncLifetime"/> must call this: xunit then does not.</summary>
    public void Dispose()
    {
        Array.ForEach(Seen.Lines(""), output.WriteLine);
        Seen.Dispose();
        _gates.ForEach(gate => gate.Dispose());
        Directory.Delete(Folder, recursive: true);
        GC.SuppressFinalize(this);
    }

    protected static IConfiguration Configuration(params string[] settings) =>
        new ConfigurationBuilder().AddCommandLine(settings).Build();

    protected static TransactionScope Scope() => new(TransactionScopeAsyncFlowOption.Enabled);

    protected static async Task ExecuteAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync();
    }

    protected static Task InsertAsync(DbConnection connection, int row) =>
        ExecuteAsync(connection, $"INSERT INTO t VALUES ({row})");

    /// <summary>The row is in all of them or in none, and nothing is left prepared.</summary>
    protected static async Task AssertEndedAsync(int row, bool isThere, params Db[] databases)
    {
        foreach (Db one in databases)
        {
            Assert.Equal((one.Name, isThere, false), (one.Name, await one.HasAsync(row), await one.HasPreparedAsync()));
        }
    }

    protected async Task<Db> DatabaseAsync(string name, bool isMariaDb = false, PostgreSqlCluster? cluster = null)
    {
        cluster ??= servers.PostgreSql;
        string own = $"d{Interlocked.Increment(ref s_databases)}", create = $"CREATE DATABASE {own}";
        await (isMariaDb ? servers.MariaDb.ExecuteAsync(create) : cluster.ExecuteAsync(create));
        _gates.Add(new TcpProxy(isMariaDb ? servers.MariaDb.Port : cluster.Port));
        Db made = new(name, isMariaDb, own, _gates[^1],
            sql => isMariaDb ? servers.MariaDb.ScalarAsync(sql, own) : cluster.ScalarAsync(sql, own));
        await made.AskAsync("CREATE TABLE t (id int)" + (isMariaDb ? "" : "; GRANT ALL ON t TO PUBLIC"));
        return made;
    }

    /// <summary>The portable code has no directory log, so there the log is in the first database.</summary>
    protected Task<CcrRuntime> StartAsync(Db[] databases, Action<CcrBuilder>? more = null) =>
        CcrRuntime.StartAsync(ccr =>
        {
            (Prerequisites.IsLinux ? ccr.UseLog(Folder) : ccr).UseLoggerFactory(Seen);
            foreach (Db one in databases)
            {
                _ = one.IsMariaDb ? ccr.AddMariaDb(one.Name, one.Text) : ccr.AddPostgreSql(one.Name, one.Text);
            }

            more?.Invoke(ccr);
        });

    protected Task<Worker> StartWorkerAsync(params Db[] databases) =>
        Worker.StartAsync([.. LogSetting, .. databases.SelectMany(one => one.Settings)]);

    protected IHost HostOf(Action<IServiceCollection> add, params string[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = settings });
        add(builder.Services.AddSingleton<ILoggerFactory>(Seen));
        return builder.Build();
    }

    /// <summary>The manager of the node tokyo, which knows no database and was given no driver.</summary>
    protected async Task<IHost> StartNodeAsync()
    {
        IHost node = HostOf(
            services => services.AddCcrManager().AddCcrDatabases(), "Ccr:Node=tokyo", $"Ccr:Data={NodeFolder}");
        await node.StartAsync();
        return node;
    }

    /// <summary>Writes a row into all of them in one scope; returns who decided.</summary>
    protected async Task<string?> WriteAsync(CcrRuntime ccr, int row, params Db[] databases)
    {
        using (TransactionScope scope = Scope())
        {
            foreach (Db one in databases)
            {
                await InsertAsync(await ccr.OpenAsync(one.Name), row);
            }

            scope.Complete();
        }

        return LastDecider();
    }

    protected string? LastDecider() => (string?)Seen.Spans.Last().GetTagItem("ccr.decider");

    protected Task WarmUpAsync(CcrRuntime ccr, params Db[] databases) =>
        Until.TrueAsync(async () => await WriteAsync(ccr, 0, databases) == "database", "a database decides");

    /// <summary>It also holds the user's data, so that no test finds a real application's logs.</summary>
    private static string CreateFolder()
    {
        string folder = Directory.CreateTempSubdirectory("ccr-host-").FullName;
        Environment.SetEnvironmentVariable("XDG_DATA_HOME", Path.Combine(folder, "data"));
        return folder;
    }
}
