using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Runtime.Tests;

/// <summary>Every transaction inserts the same row into all databases, so a snapshot has them equal.</summary>
public abstract class SnapshotTest(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    protected const string Summary = "SELECT concat(count(*), ' ', coalesce(sum(id), 0)) FROM t WHERE id > 0";

    protected static CcrRunOptions Once { get; } = new() { RetriesMax = 0 };

    protected static string[] NamesOf(params Db[] databases) => [.. databases.Select(one => one.Name)];

    /// <summary>Returns the summary that all databases agree on.</summary>
    protected static async Task<string> ReadAsync(CcrRuntime ccr, Db[] databases, CcrRunOptions? options = null) =>
        Assert.Single(
            (await ccr.ReadAsync(NamesOf(databases), _ => SummariesAsync(ccr, databases), options)).Distinct());

    protected static Task<string[]> SummariesAsync(CcrRuntime ccr, Db[] databases) =>
        Task.WhenAll(databases.Select(
            async one => await (await ccr.OpenAsync(one.Name)).QuerySingleAsync<string>(Summary)));

    protected static async Task<string> RefusalAsync(CcrRuntime ccr, Db[] databases, bool isTransient)
    {
        CcrRefusedException refused =
            await Assert.ThrowsAsync<CcrRefusedException>(() => ReadAsync(ccr, databases, isTransient ? Once : null));
        Assert.True(refused.IsTransient == isTransient, $"{refused}");
        return refused.Message;
    }

    /// <summary>Makes one attempt, and runs the work while commits are paused.</summary>
    protected static Task PauseAsync(CcrRuntime ccr, Func<Task> work, bool needsQuiet = false) =>
        QueueOf(ccr).TakeAsync(
            new(ccr.Setup.Recovery.Catalog.Configured) { Take = work, NeedsQuiet = needsQuiet }, default);

    private protected static SnapshotQueue QueueOf(CcrRuntime ccr) => ccr.Parts.Snapshots.Queue;

    protected async Task<Db[]> DatabasesAsync(bool isFirstMariaDb = false, bool isSecondMariaDb = false) =>
        [await DatabaseAsync("orders", isFirstMariaDb), await DatabaseAsync("stock", isSecondMariaDb)];

    /// <summary>Starts a replica, and lets it create its tables and compile the reader's code.</summary>
    protected async Task<CcrRuntime> StartShopAsync(
        Db[] databases, string[]? more = null, Action<CcrBuilder>? setup = null)
    {
        CcrRuntime ccr = CcrOf(await StartReplicaAsync([.. DefaultsOf(databases), .. more ?? []], setup));
        await SellAsync(ccr, isAssisted: false, 0, databases);
        await ReadAsync(ccr, databases);
        return ccr;
    }

    /// <summary>Clients that commit until they are disposed of. Half of them begin with the last database.</summary>
    protected sealed class Writers : IAsyncDisposable
    {
        private readonly Task _running;
        private volatile bool _isStopping;
        private int _row;

        public Writers(CcrRuntime ccr, Db[] databases, bool isAssisted = false) =>
            _running = Task.WhenAll(Enumerable.Range(0, 4).Select(async client =>
            {
                Db[] ordered = client % 2 == 0 ? databases : [.. databases.Reverse()];
                while (!_isStopping)
                {
                    await SellAsync(ccr, isAssisted, Interlocked.Increment(ref _row), ordered);
                }
            }));

        public async ValueTask DisposeAsync()
        {
            _isStopping = true;
            await _running;
        }
    }
}
