using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Ccr.Databases.Tests.Scanning;

/// <summary>Sends a text to PostgreSQL as one query. Npgsql would split it at semicolons by its own rules.</summary>
internal sealed class SimpleSession : IDisposable
{
    private readonly TcpClient _client = new() { NoDelay = true };

    public SimpleSession(int port, string user)
    {
        _client.Connect(IPAddress.Loopback, port);
        Exchange([], $"\0\u0003\0\0user\0{user}\0database\0postgres\0client_encoding\0UTF8\0");
    }

    /// <summary>Returns the first column of each row, or null after an error.</summary>
    public List<string>? Run(string sql) => Exchange("Q"u8, sql);

    public void Dispose() => _client.Dispose();

    private List<string>? Exchange(ReadOnlySpan<byte> type, string text)
    {
        NetworkStream stream = _client.GetStream();
        byte[] message = [.. type, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(text), 0], head = new byte[5];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(type.Length), message.Length - type.Length);
        stream.Write(message);
        List<string>? rows = [];
        while (head[0] != 'Z')
        {
            stream.ReadExactly(head);
            byte[] body = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(1)) - 4];
            stream.ReadExactly(body);
            if (head[0] == 'E')
            {
                rows = null;
            }
            else if (head[0] == 'D')
            {
                int length = body.Length < 6 ? 0 : BinaryPrimitives.ReadInt32BigEndian(body.AsSpan(2));
                rows?.Add(length > 0 ? Encoding.UTF8.GetString(body, 6, length) : "");
            }
        }

        return rows;
    }
}
