using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>A web server that sends exactly the test's bytes.</summary>
public sealed class RawProgram : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public RawProgram()
    {
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Url => $"http://{_listener.LocalEndpoint}";

    /// <summary>Gets the head of each request, and the connection. It returns false to close that.</summary>
    public Func<string, NetworkStream, Task<bool>> Handler { get; set; } = null!;

    public static Task WriteAsync(Stream stream, string text) =>
        stream.WriteAsync(Encoding.UTF8.GetBytes(text)).AsTask();

    /// <summary>Reads up to the first empty line. Returns null at the end of the connection.</summary>
    public static async Task<string?> ReadHeadAsync(Stream stream)
    {
        StringBuilder head = new();
        byte[] one = new byte[1];
        while (head is not [.., '\r', '\n', '\r', '\n'])
        {
            if (await stream.ReadAsync(one) == 0)
            {
                return null;
            }

            head.Append((char)one[0]);
        }

        return head.ToString();
    }

    /// <summary>Sends a request as it is, and returns the head of the response.</summary>
    public static async Task<string> AskAsync(int port, string request)
    {
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, port);
        await WriteAsync(client.GetStream(), request);
        return await ReadHeadAsync(client.GetStream()).WaitAsync(Wait.Limit) ?? "";
    }

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptSocketAsync());
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using NetworkStream stream = new(socket, ownsSocket: true);
        while (await ReadHeadAsync(stream) is { } head && await Handler(head, stream))
        {
        }
    }
}
