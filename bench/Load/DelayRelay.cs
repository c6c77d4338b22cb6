using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;

namespace Ccr.Bench.Load;

/// <summary>A TCP proxy to a port on loopback, which delays each reply. .NET's timers are too coarse for it.</summary>
internal sealed class DelayRelay : TcpProxy
{
    private readonly BlockingCollection<(long At, Socket To, byte[] Data)> _replies = [];

    internal DelayRelay(int target, int delayMs)
        : base(target) => new Thread(() => Deliver(delayMs)) { IsBackground = true }.Start();

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        _replies.CompleteAdding();
    }

    protected override Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        if (isRequest)
        {
            return base.SendAsync(connection, isRequest, data);
        }

        _replies.Add((Stopwatch.GetTimestamp(), connection.Client, data.ToArray()));
        return Task.CompletedTask;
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
