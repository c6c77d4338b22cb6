using System.Net;
using System.Net.Sockets;

namespace Ccr.Sidecar.Tests;

/// <summary>A connection that sends exactly the test's messages.</summary>
internal sealed class RawDriver : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Queue<(char Type, string Body)> _received = [];
    private readonly List<byte> _partial = [];

    /// <summary>The responses to the startup message.</summary>
    public List<(char Type, string Body)> Greeting { get; private set; } = [];

    public static Task<RawDriver> OpenAsync(ProgramTransaction transaction, string database, string more = "") =>
        OpenAsync(
            transaction.Reply.Port!.Value,
            Frontend.Startup($"user\0{transaction.Reply.Token}\0database\0{database}\0{more}"));

    public static async Task<RawDriver> OpenAsync(int port, byte[] startup, char until = 'Z')
    {
        RawDriver driver = new();
        await driver._socket.ConnectAsync(IPAddress.Loopback, port);
        await driver._socket.SendAsync(startup);
        driver.Greeting = await driver.ReadAsync(until);
        return driver;
    }

    public Task<string> QueryAsync(string sql) => SendAsync(Frontend.Query(sql));

    /// <summary>Returns the responses up to the next one of a type, without notices and parameters.</summary>
    public async Task<string> SendAsync(byte[] messages, char until = 'Z')
    {
        await _socket.SendAsync(messages);
        return string.Join(
            ' ', (await ReadAsync(until)).Where(one => one.Type is not ('N' or 'S')).Select(Frontend.Short));
    }

    /// <summary>Returns the first value of a query, or its SQLSTATE.</summary>
    public async Task<string> ValueAsync(string sql)
    {
        (char Type, string Body) first =
            (await ExchangeAsync(Frontend.Query(sql))).First(one => one.Type is 'D' or 'E');
        return first.Type == 'D' ? first.Body[6..] : Frontend.Short(first);
    }

    /// <summary>Returns all responses up to the next ReadyForQuery.</summary>
    public async Task<List<(char Type, string Body)>> ExchangeAsync(byte[] messages)
    {
        await WriteAsync(messages);
        return await ReadAsync('Z');
    }

    public async Task WriteAsync(byte[] bytes) => await _socket.SendAsync(bytes);

    public void Dispose() => _socket.Dispose();

    private async Task<List<(char Type, string Body)>> ReadAsync(char until)
    {
        List<(char Type, string Body)> messages = [];
        byte[] buffer = new byte[8_192];
        while (messages is [] || messages[^1].Type != until)
        {
            if (_received.TryDequeue(out (char, string) next))
            {
                messages.Add(next);
            }
            else if (await _socket.ReceiveAsync(buffer, Wait.Token()) is > 0 and int count)
            {
                _partial.AddRange(buffer.AsSpan(0, count));
                Frontend.Take(_partial).ForEach(_received.Enqueue);
            }
            else
            {
                break;
            }
        }

        return messages;
    }
}
