using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Ccr.Bench.Load;

/// <summary>A TCP proxy to a port on loopback, which delays each reply. .NET's timers are too coarse for it.</summary>
internal sealed class DelayRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly BlockingCollection<(long At, Socket To, byte[] Data)> _replies = [];

    internal DelayRelay(int target, int delayMs)
    {
        _listener.Start();
        _ = AcceptAsync(target);
        new Thread(() => Deliver(delayMs)) { IsBackground = true }.Start();
    }

    internal int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Dispose()
    {
        _listener.Dispose();
        _replies.CompleteAdding();
    }

    private static async Task CopyAsync(Socket from, Action<byte[]> forward)
    {
        byte[] buffer = new byte[16_384];
        while (await from.ReceiveAsync(buffer) is > 0 and int count)
        {
            forward(buffer[..count]);
        }
    }

    private async Task AcceptAsync(int target)
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptSocketAsync(), target);
        }
    }

    private async Task RelayAsync(Socket accepted, int target)
    {
        using Socket client = accepted;
        using Socket server = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, target);
        await Task.WhenAny(
            CopyAsync(client, request => server.Send(request)),
            CopyAsync(server, reply => _replies.Add((Stopwatch.GetTimestamp(), client, reply))));
    }

    private void Deliver(int delayMs)
    {
        foreach ((long at, Socket to, byte[] data) in _replies.GetConsumingEnumerable())
        {
            if ((int)Math.Round(delayMs - Stopwatch.GetElapsedTime(at).TotalMilliseconds) is > 0 and int left)
            {
                Thread.Sleep(left);
            }

            try
            {
                to.Send(data);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The client has gone.
            }
        }
    }
}
