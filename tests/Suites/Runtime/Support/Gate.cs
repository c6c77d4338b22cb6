using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Ccr.Runtime.Tests;

/// <summary>Stands before a database's port, and stops a commit at a chosen statement.</summary>
public sealed class Gate : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentBag<TcpClient> _open = [];
    private readonly int _to;
    private volatile Trap? _trap;
    private volatile bool _isShut;

    public Gate(int to)
    {
        _to = to;
        _listener.Start();
        _ = Task.Run(AcceptAsync);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Ends when a statement with any of these words was sent. No such statement arrives.</summary>
    public Task SwallowAsync(params string[] words) => Set(new Trap(words, Arrives: false));

    /// <summary>A statement with these words is carried out, and its connection breaks before the answer.</summary>
    public Task LoseAnswerAsync(string words) => Set(new Trap([words], Arrives: true));

    /// <summary>Ends all connections, and takes no more.</summary>
    public void Shut()
    {
        _isShut = true;
        while (_open.TryTake(out TcpClient? one))
        {
            one.Dispose();
        }
    }

    /// <summary>Lets everything through again.</summary>
    public void Open() => (_trap, _isShut) = (null, false);

    public void Dispose()
    {
        Shut();
        _listener.Dispose();
    }

    private static async Task PumpAsync(TcpClient from, TcpClient to, Func<string, bool> passes)
    {
        byte[] buffer = new byte[1 << 16];
        for (int count; (count = await from.GetStream().ReadAsync(buffer)) > 0;)
        {
            if (passes(Encoding.Latin1.GetString(buffer, 0, count)))
            {
                await to.GetStream().WriteAsync(buffer.AsMemory(0, count));
            }
        }
    }

    private Task Set(Trap trap) => (_trap = trap).Sprung.Task.WaitAsync(TimeSpan.FromMinutes(1));

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptTcpClientAsync());
        }
    }

    private async Task RelayAsync(TcpClient accepted)
    {
        using TcpClient client = accepted, server = new() { NoDelay = true };
        client.NoDelay = true;
        _open.Add(client);
        bool losesAnswer = false;
        if (!_isShut)
        {
            await server.ConnectAsync(IPAddress.Loopback, _to);
            await Task.WhenAny(
                PumpAsync(client, server, Passes),
                PumpAsync(server, client, _ => losesAnswer ? throw new IOException("The answer is lost.") : true));
        }

        bool Passes(string sent)
        {
            if (_trap is not { } trap || !trap.Words.Any(words => sent.Contains(words, StringComparison.Ordinal)))
            {
                return true;
            }

            trap.Sprung.TrySetResult();
            return losesAnswer = trap.Arrives;
        }
    }

    private sealed record Trap(string[] Words, bool Arrives)
    {
        public TaskCompletionSource Sprung { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
