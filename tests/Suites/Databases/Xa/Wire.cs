using System.Net.Sockets;

namespace Ccr.Xa.Tests;

/// <summary>A proxy to a cluster's Unix socket for one connection. Later connections get no response.</summary>
internal sealed class Wire(string folder, int port)
    : TcpProxy(new UnixDomainSocketEndPoint(Path.Combine(folder, $".s.PGSQL.{port}")))
{
    private Connection? _first;
    private volatile bool _swallows;
    private long _answerOctets;

    /// <summary>The number of the server's bytes that were forwarded.</summary>
    internal long AnswerOctets => Interlocked.Read(ref _answerOctets);

    /// <summary>Drops the server's responses from now on.</summary>
    internal void SwallowAnswers() => _swallows = true;

    /// <summary>Closes the client's side. The server notices when it next reads.</summary>
    internal void Cut()
    {
        _first!.Client.Close();
        _first.Server.Shutdown(SocketShutdown.Send);
    }

    protected override async Task CarryAsync(Connection connection)
    {
        if (Interlocked.CompareExchange(ref _first, connection, null) is null)
        {
            await base.CarryAsync(connection);
        }

        // The server's side stays open, so that its writes succeed.
        await Task.Delay(Timeout.Infinite, Stopping);
    }

    protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        if (isRequest || !_swallows)
        {
            await base.SendAsync(connection, isRequest, data);
            Interlocked.Add(ref _answerOctets, isRequest ? 0 : data.Length);
        }
    }
}
