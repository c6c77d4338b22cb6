using System.Net;
using System.Net.Sockets;

namespace Ccr.Packages.FirstHour;

/// <summary>
/// Stands between a program and its PostgreSQL servers. Once a branch is prepared it lets some commits pass and drops
/// the others, so that the program stands still at that very step.
/// </summary>
internal sealed class CommitTrap(int commitsToPass) : IDisposable
{
    private readonly TaskCompletionSource _sprung = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<TcpListener> _listeners = [];
    private int _prepared;
    private int _left = commitsToPass;

    public void Relay(int port, int serverPort)
    {
        TcpListener listener = new(IPAddress.Loopback, port);
        listener.Start();
        _listeners.Add(listener);
        _ = AcceptAsync(listener, serverPort); // ends with the listener
    }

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
    public void Open() => Volatile.Write(ref _left, int.MaxValue);

    public void Dispose() => _listeners.ForEach(listener => listener.Dispose());

    private async Task AcceptAsync(TcpListener listener, int serverPort)
    {
        while (true)
        {
            _ = JoinAsync(await listener.AcceptTcpClientAsync(), serverPort);
        }
    }

    private async Task JoinAsync(TcpClient accepted, int serverPort)
    {
        using TcpClient program = accepted, server = new();
        program.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, serverPort);
        await Task.WhenAny(
            server.GetStream().CopyToAsync(program.GetStream()), ForwardAsync(program.GetStream(), server.GetStream()));
    }

    private async Task ForwardAsync(Stream program, Stream server)
    {
        byte[] buffer = new byte[65_536];
        while (await program.ReadAsync(buffer) is > 0 and int count)
        {
            if (Drops(buffer.AsSpan(0, count)))
            {
                _sprung.TrySetResult();
                server = Stream.Null;
            }

            await server.WriteAsync(buffer.AsMemory(0, count));
        }
    }

    private bool Drops(ReadOnlySpan<byte> sent)
    {
        if (sent.IndexOf("PREPARE TRANSACTION"u8) >= 0)
        {
            // Where the log decides, the second vote is as good as the first commit.
            return Interlocked.Increment(ref _prepared) > 1 && Volatile.Read(ref _left) <= 0;
        }

        bool commits = sent.IndexOf("COMMIT\0"u8) >= 0 || sent.IndexOf("COMMIT PREPARED"u8) >= 0;
        return Volatile.Read(ref _prepared) > 0 && commits && Interlocked.Decrement(ref _left) < 0;
    }
}
