using System.Collections.Concurrent;
using System.Net;

namespace Ccr.Packages.FirstHour;

/// <summary>
/// Stands between a program and its PostgreSQL servers. Once a branch is prepared it lets some commits of the sale pass
/// and drops the others, so that the program stands still at that very step. Ccr's background work commits unhindered.
/// </summary>
internal sealed class CommitTrap(int commitsToPass) : TcpProxy
{
    private readonly TaskCompletionSource _sprung = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<Connection, bool> _silenced = [], _selling = [];
    private int _prepared;
    private int _left = commitsToPass;

    public void Relay(int port, int serverPort) => Forward(new IPEndPoint(IPAddress.Loopback, port), serverPort);

    /// <summary>Runs a program, and kills it when a commit was dropped.</summary>
    public async Task KillAsync(Shell terminal, string command)
    {
        using CancellationTokenSource kill = new();
        Task<(int, string Printed)> run = terminal.TryAsync(command, kill.Token);
        await Task.WhenAny(run, _sprung.Task);
        await kill.CancelAsync();
        string printed = (await run).Printed;
        Assert.True(_sprung.Task.IsCompleted, $"It ended before its commit:\n{printed}");
    }

    /// <summary>Everything passes from now on.</summary>
    public override void Open() => Volatile.Write(ref _left, int.MaxValue);

    protected override Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        if (isRequest && Drops(connection, data.Span))
        {
            _silenced[connection] = true;
            _sprung.TrySetResult();
        }

        return isRequest && _silenced.ContainsKey(connection)
            ? Task.CompletedTask
            : base.SendAsync(connection, isRequest, data);
    }

    private bool Drops(Connection connection, ReadOnlySpan<byte> sent)
    {
        if (sent.IndexOf("INSERT INTO sales"u8) >= 0)
        {
            _selling[connection] = true;
        }

        if (sent.IndexOf("PREPARE TRANSACTION"u8) >= 0)
        {
            _selling.TryRemove(connection, out _);

            // Where the log decides, the second vote is as good as the first commit.
            return Interlocked.Increment(ref _prepared) > 1 && Volatile.Read(ref _left) <= 0;
        }

        bool commits = sent.IndexOf("COMMIT PREPARED"u8) >= 0
            || (sent.IndexOf("COMMIT\0"u8) >= 0 && _selling.TryRemove(connection, out _));
        return Volatile.Read(ref _prepared) > 0 && commits && Interlocked.Decrement(ref _left) < 0;
    }
}
