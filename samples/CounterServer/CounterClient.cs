using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Samples.CounterServer;

/// <summary>The caller's side of the protocol in <see cref="Requests"/>.</summary>
internal static class CounterClient
{
    /// <summary>Adds to the counter as a part of the transaction.</summary>
    public static async Task AddAsync(AtomicAction action, string server, int amount, CancellationToken cancellation)
    {
        // This begins the Server's branch if necessary. The manager's response has the Server's addresses.
        RequestContext context = await action.RequestContextAsync(server, cancellation);
        string path = action.PlaceOf(server).Begun!.Addresses[0]["unix:".Length..];
        string line = FormattableString.Invariant($"{context.ToText()} {amount}\n");

        // Without a response, the request's effect is unknown. Its disposal then lets the transaction only roll back.
        using ActionRequest request = action.BeginRequest();
        Refusal? refusal = await request.WaitAsync(stop => SendAsync(path, line, stop), cancellation);
        request.Answered();
        if (refusal is not null)
        {
            throw new CcrRefusedException(refusal);
        }
    }

    private static async Task<Refusal?> SendAsync(string path, string line, CancellationToken cancellation)
    {
        try
        {
            using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
            await using NetworkStream stream = new(socket);
            await stream.WriteAsync(Encoding.UTF8.GetBytes(line), cancellation);
            return await JsonSerializer.DeserializeAsync<Refusal>(stream, cancellationToken: cancellation);
        }
        catch (Exception e) when (e is SocketException or IOException or JsonException)
        {
            // This code is transient, so RunAsync repeats the work in a new transaction.
            throw new CcrRefusedException(new Refusal(RefusalCode.ServerLost, $"No response: {e.Message}"), e);
        }
    }
}
