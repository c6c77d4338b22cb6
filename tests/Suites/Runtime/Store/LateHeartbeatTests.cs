using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A replica is paused during a heartbeat, and reads the response after its takeover.</summary>
[Trait("Category", "Long")]
public sealed class LateHeartbeatTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    [Trait("Servers", "All")]
    public async Task The_error_of_an_ended_session_is_still_transient()
    {
        // MySqlConnector does not mark a lost connection as transient.
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync("ALTER TABLE t ADD PRIMARY KEY (id)");
        using HeartbeatProxy gate = new(orders.Gate.Port);
        await using Worker paused = await StartProcessAsync(SettingsOf(orders with { Gate = gate }, stock), "holds");
        IHost other = await StartReplicaAsync(SettingsOf(orders, stock));
        paused.Write(1, orders, stock);
        Assert.Equal("holding", await paused.AnswerAsync());

        await gate.BeforeNextResponseAsync(() => paused.SignalAsync("STOP"));
        await WriteAsync(CcrOf(other), 1, orders, stock);
        await paused.SignalAsync("CONT");
        await Task.Delay(TimeSpan.FromMilliseconds(300)); // after that response, and before the next heartbeat
        paused.Write(0);

        Assert.Equal("transient", await paused.AnswerAsync());
        int row = 1;
        await Until.TrueAsync(CommitsAsync, "the replica commits again", 60_000);
        await Until.TrueAsync(
            async () => !await orders.HasPreparedAsync() && !await stock.HasPreparedAsync(), "recovery ends", 60_000);
        await AssertEndedAsync(row, isThere: true, orders, stock);
        for (int earlier = 2; earlier < row; earlier++)
        {
            await AssertEndedAsync(earlier, await orders.HasAsync(earlier), stock);
        }

        async Task<bool> CommitsAsync()
        {
            paused.Write(++row, orders, stock);
            string answer = await paused.AnswerAsync();
            if (answer == "holding")
            {
                paused.Write(0);
                answer = await paused.AnswerAsync();
            }

            // A commit is in doubt if the replica notices its takeover during that commit.
            Assert.True(answer is "database" or "transient" or "in doubt", answer);
            return answer == "database";
        }
    }

    private sealed class HeartbeatProxy(int port) : TcpProxy(port)
    {
        private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private Connection? _beating;
        private Func<Task>? _step;

        /// <summary>Runs a step while the proxy holds the response to a heartbeat.</summary>
        public Task BeforeNextResponseAsync(Func<Task> step)
        {
            Volatile.Write(ref _step, step);
            return _done.Task.WaitAsync(TimeSpan.FromMinutes(1));
        }

        protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
        {
            if (isRequest && data.Span.IndexOf("beat + 1"u8) >= 0)
            {
                _beating = connection;
            }
            else if (!isRequest && connection == _beating && Interlocked.Exchange(ref _step, null) is { } step)
            {
                await step();
                _done.SetResult();
            }

            await base.SendAsync(connection, isRequest, data);
        }
    }
}
