using Ccr.Bench.Db;
using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Replicas;

/// <summary>Two PostgreSQL servers with a table each. The first one holds the store.</summary>
internal sealed class ReplicaServers : IAsyncDisposable
{
    internal const string Group = "replicas";

    private ReplicaServers(PostgreSqlCluster orders, PostgreSqlCluster stock) => All = [orders, stock];

    /// <summary>CCR_BENCH_QUICK=1 only shows that a benchmark runs. Its figures mean nothing.</summary>
    internal static bool IsQuick { get; } = Environment.GetEnvironmentVariable("CCR_BENCH_QUICK") == "1";

    internal IReadOnlyList<PostgreSqlCluster> All { get; }

    internal static async Task<ReplicaServers> StartAsync() =>
        new(await DbParties.StartAsync(which: 0), await DbParties.StartAsync(which: 1));

    internal static Task<ChildProcess> StartReplicaAsync(IEnumerable<string> settings, string? bench = null) =>
        ChildProcess.StartOfAsync(bench, [ReplicaPart.Verb, .. settings]);

    /// <summary>The setting for one database, at any address.</summary>
    internal static string Setting(int which, string connection) =>
        $"ConnectionStrings:{DbAddresses.Names[which]}={connection};Database={DbAddresses.Names[which]}";

    internal string ConnectionTo(int which) => All[which].ConnectionString(DbAddresses.Names[which]).TrimEnd(';');

    internal string Setting(int which) => Setting(which, ConnectionTo(which));

    /// <summary>Asks the database of the store.</summary>
    internal async Task<long> NumberAsync(string query) =>
        long.Parse(await All[0].ScalarAsync(query, DbAddresses.Names[0]), provider: null);

    /// <summary>Keeps a benchmark from measuring a directory by mistake.</summary>
    internal async Task RequireStoreAsync(string application, int which = 0)
    {
        string slots = $"SELECT count(*) FROM ccr.slots WHERE application = '{application}'";
        if (await All[which].ScalarAsync(slots, DbAddresses.Names[which]) == "0")
        {
            throw new InvalidOperationException($"The application {application} does not keep its log in the store.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (PostgreSqlCluster server in All)
        {
            await server.DisposeAsync();
        }
    }
}
