using System.Collections.Concurrent;
using System.Text;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests.Snapshots;

/// <summary>The round trips of work that only reads.</summary>
[Trait("Category", "Long")]
public sealed class ReadCostTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    /// <summary>An attempt on new sessions sends more, so the cheapest one counts.</summary>
    [Fact]
    public async Task A_repeated_snapshot_takes_few_round_trips_and_plans_no_catalog_query()
    {
        using BarrierProxy proxy = new(PostgreSql.Port);
        Db[] databases = [.. (await DatabasesAsync()).Select(one => one with { Gate = proxy })];
        CcrRuntime ccr = await StartShopAsync(databases);
        ConcurrentQueue<string[]> attempts = [];
        QueueOf(ccr).Barrier.Paused = _ => attempts.Enqueue(proxy.Take());

        for (int i = 0; i < 10; i++)
        {
            await ReadAsync(ccr, databases);
        }

        string[] cheapest = attempts.Skip(1).MinBy(one => one.Length)!;
        Assert.Equal(25, cheapest.Length);
        Assert.DoesNotContain(cheapest, request => request.Contains("FROM", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(BranchMode.ReadOnly)]
    [InlineData(BranchMode.ReadWrite)]
    public async Task Databases_that_were_only_read_end_at_once(BranchMode mode)
    {
        using CommitProxy proxy = new(PostgreSql.Port);
        Db[] databases = [.. (await DatabasesAsync()).Select(one => one with { Gate = proxy })];
        await using CcrRuntime ccr = await StartAsync(databases);
        await ReadBothAsync(); // Ccr learns that this work may write nothing
        proxy.IsOn = true;

        await ReadBothAsync();

        Assert.True(proxy.HasBoth.IsCompleted);

        Task ReadBothAsync() => ccr.RunAsync(async cancel =>
        {
            foreach (Db one in databases)
            {
                await ExecuteAsync(await ccr.OpenAsync(one.Name, mode, cancel), Summary);
            }
        });
    }

    /// <summary>Records the requests of the sessions that pause commits.</summary>
    private sealed class BarrierProxy(int port) : TcpProxy(port)
    {
        private readonly ConcurrentDictionary<Connection, bool> _isOfBarrier = [];
        private ConcurrentQueue<string> _requests = [];

        public string[] Take() => [.. Interlocked.Exchange(ref _requests, [])];

        protected override Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
        {
            string text = Encoding.Latin1.GetString(data.Span);
            if (isRequest && _isOfBarrier.GetOrAdd(connection, text.Contains(" snapshot", StringComparison.Ordinal)))
            {
                _requests.Enqueue(text);
            }

            return base.SendAsync(connection, isRequest, data);
        }
    }

    /// <summary>Holds the COMMIT of one reader back until that of the other has arrived.</summary>
    private sealed class CommitProxy(int port) : TcpProxy(port)
    {
        private readonly ConcurrentDictionary<Connection, bool> _readers = [];
        private readonly TaskCompletionSource _both = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _held;

        public bool IsOn { get; set; }

        public Task HasBoth => _both.Task;

        protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
        {
            string text = isRequest && IsOn ? Encoding.Latin1.GetString(data.Span) : "";
            if (text.Contains(Summary, StringComparison.Ordinal))
            {
                _readers[connection] = true;
            }
            else if (text.Contains("COMMIT", StringComparison.Ordinal) && _readers.TryRemove(connection, out _))
            {
                if (Interlocked.Increment(ref _held) == 2)
                {
                    _both.SetResult();
                }

                await Task.WhenAny(HasBoth, Task.Delay(TimeSpan.FromSeconds(20)));
                Interlocked.Decrement(ref _held);
            }

            await base.SendAsync(connection, isRequest, data);
        }
    }
}
