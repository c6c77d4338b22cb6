using System.Formats.Asn1;
using System.Net;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files;
using Ccr.TestSupport;

namespace Ccr.Storage.Tests.Files;

/// <summary>A Server that announces only a TCP address. What speaks there uses none of Ccr's classes.</summary>
[Trait("Category", "Long")]
public sealed class ForeignServerTests
{
    private const string Other = "other.files";

    [Theory]
    [InlineData("files")]
    [InlineData("closes")]
    [InlineData("http")]
    [InlineData("silent")]
    public async Task It_is_asked_whether_it_serves_files(string behavior)
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task serving = ServeAsync(listener, behavior);
        await using RawPeer<SessionMessage> server = await manager.SessionAsync(SessionRole.Server);
        server.Say(new Register(1, Other, "files", 1, [$"tcp:{listener.LocalEndpoint}"]));
        await server.UntilAsync<Registered>();
        server.Say(new Found(Other, [], Last: true));
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Layout.ManagerSocket);
        await using CcrFiles files = new();
        Task<AtomicAction> opening = client.TransOpenAsync([Other]);
        Begin begin = await server.UntilAsync<Begin>();
        server.Say(new Begun(Other, begin.Action, begin.Branch));
        AtomicAction action = await opening;

        Task<string?> reading = files.ReadTextAsync(action, Other, "a");

        if (behavior == "files")
        {
            Assert.Equal("hello", await reading);
        }
        else
        {
            CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => reading);
            Assert.Contains("is not a file Server", refused.Message, StringComparison.Ordinal);
            Assert.False(refused.IsTransient);
        }

        await files.DisposeAsync();
        await serving;
    }

    private static async Task ServeAsync(TcpListener listener, string behavior)
    {
        using Socket socket = await listener.AcceptSocketAsync();
        byte[] frame = new byte[4_096];
        while (behavior != "closes" && await socket.ReceiveAsync(frame) is > 0 and int length)
        {
            await socket.SendAsync(behavior switch
            {
                "files" => ReplyTo(frame.AsMemory(0, length)),
                "http" => "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"u8.ToArray(),
                _ => [],
            });
        }
    }

    /// <summary>A Files-reply of asn1/CCR-Files.asn1. Every file has the same content.</summary>
    private static byte[] ReplyTo(ReadOnlyMemory<byte> request)
    {
        AsnWriter writer = new(AsnEncodingRules.BER);
        using (writer.PushSequence(Tag(1)))
        {
            writer.WriteInteger(
                new AsnReader(request, AsnEncodingRules.BER).ReadSequence(Tag(0)).ReadInteger(Tag(0)), Tag(0));
            writer.WriteBoolean(true, Tag(1));
            writer.WriteInteger(5, Tag(2));
            writer.WriteOctetString("hello"u8, Tag(3));
        }

        return writer.Encode();

        static Asn1Tag Tag(int number) => new(TagClass.ContextSpecific, number);
    }
}
