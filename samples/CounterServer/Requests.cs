using System.Net.Sockets;
using System.Text.Json;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Samples.CounterServer;

/// <summary>
/// The Server's side of the counter's own protocol. A connection carries one request, the line "CONTEXT AMOUNT". The
/// response is JSON: null, or a refusal.
/// </summary>
internal static class Requests
{
    /// <summary>Any caller can send requests. On a network, use TLS and authenticate the callers.</summary>
    public static Socket Listen(string path)
    {
        File.Delete(path); // A killed process leaves it behind. The journal's lock excludes a running one.
        Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        return listener;
    }

    public static async Task ServeAsync(Socket listener, CcrServer server, Counter counter)
    {
        while (true)
        {
            _ = RespondAsync(await listener.AcceptAsync(), server, counter);
        }
    }

    private static async Task RespondAsync(Socket socket, CcrServer server, Counter counter)
    {
        await using NetworkStream stream = new(socket, ownsSocket: true);
        using StreamReader reader = new(stream);
        try
        {
            Refusal? refusal = Handle(await reader.ReadLineAsync() ?? "", server, counter);
            await JsonSerializer.SerializeAsync(stream, refusal);
        }
        catch (IOException)
        {
            // The caller gets no response, so it can only roll back.
        }
    }

    private static Refusal? Handle(string line, CcrServer server, Counter counter)
    {
        if (line.Split(' ') is not [string text, string number]
            || !RequestContext.TryParse(text, out RequestContext? context) || !int.TryParse(number, out int amount))
        {
            return new Refusal(RefusalCode.ProtocolError, "A request is the line 'CONTEXT AMOUNT'.");
        }

        // This rejects a request for a branch that has voted, or that a restart has lost.
        if (!server.TryEnter(context.Action, context.Incarnation, out BranchRequest? request, out Refusal? refusal))
        {
            return refusal;
        }

        // The request ends before its response is sent, because the caller may then commit at once.
        using (request)
        {
            counter.Add(request.Branch, amount);
            return null;
        }
    }
}
