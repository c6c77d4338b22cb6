using System.Net;
using System.Net.Sockets;
using System.Text;
using Ccr.Demo;

namespace Ccr.TestSupport;

/// <summary>A proxy on loopback that can block each direction. Blocked bytes arrive late, as with TCP.</summary>
internal sealed class TcpProxy : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public bool BlocksRequests { get; set; }

    public bool BlocksResponses { get; set; }

    /// <summary>Added to each piece of a response.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Texts in requests, each with a replacement of the same length. Set them before the first use.</summary>
    public Dictionary<string, string> Replacements { get; } = [];

    /// <summary>Returns the URLs that lead to the members through this proxy.</summary>
    public string Forward(LocalEtcd etcd) => string.Join(',', etcd.Ports.Select(
        port => $"{etcd.Scheme}://{Forward(new IPEndPoint(IPAddress.Loopback, KeptPort.Take()), port)}"));

    public IPEndPoint Forward(IPEndPoint from, int port)
    {
        TcpListener listener = new(from);
        listener.Start();
        _ = Task.Run(async () =>
        {
            using (listener)
            {
                while (true)
                {
                    _ = CarryAsync(await listener.AcceptSocketAsync(_stopping.Token), port);
                }
            }
        });
        return from;
    }

    public void Heal() => (BlocksRequests, BlocksResponses, Delay) = (false, false, default);

    public void Dispose() => _stopping.Cancel();

    private async Task CarryAsync(Socket accepted, int port)
    {
        using Socket client = accepted, server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, port, _stopping.Token);
        await Task.WhenAny(PumpAsync(client, server, isResponse: false), PumpAsync(server, client, isResponse: true));
    }

    private async Task PumpAsync(Socket from, Socket to, bool isResponse)
    {
        byte[] bytes = new byte[64 << 10];
        for (int read = 1; read > 0;)
        {
            read = await from.ReceiveAsync(bytes, _stopping.Token);
            while (isResponse ? BlocksResponses : BlocksRequests)
            {
                await Until.PassedAsync(TimeSpan.FromMilliseconds(20), _stopping.Token);
            }

            foreach ((string text, string replacement) in isResponse ? [] : Replacements)
            {
                byte[] wanted = Encoding.ASCII.GetBytes(text);
                while (bytes.AsSpan(0, read).IndexOf(wanted) is >= 0 and int at)
                {
                    Encoding.ASCII.GetBytes(replacement).CopyTo(bytes, at);
                }
            }

            await (isResponse && Delay > TimeSpan.Zero ? Until.PassedAsync(Delay) : Task.CompletedTask);
            await to.SendAsync(bytes.AsMemory(0, read), _stopping.Token);
        }
    }
}
