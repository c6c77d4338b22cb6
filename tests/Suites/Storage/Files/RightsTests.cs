using System.Net.Sockets;
using Ccr.CcrManager;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Service;
using Ccr.TestSupport;
using Ccr.Transport;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.Resources.Files.Tests;

/// <summary>The file Server's socket is for those who may begin atomic actions (SEM-23).</summary>
public sealed class RightsTests
{
    private static readonly AtomicActionId Unknown = new(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(1, 9));

    [Theory]
    [InlineData(null, RefusalCode.NotBegun)] // it may ask; only there is no such branch
    [InlineData("", RefusalCode.NotPermitted)]
    public async Task Who_may_not_begin_is_not_served(string? begin, RefusalCode code)
    {
        AccessOptions access = AnotherUser.Access();
        access.Begin = begin;
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        FileServerOptions options = new() { Node = "tokyo", Data = manager.Folder, Access = access };
        FilesHostedService files = new(
            options, TimeProvider.System, manager.Lifetime, new FakeLogger<FilesHostedService>());
        await files.StartAsync(CancellationToken.None);
        using Socket socket = AnotherUser.Connect(manager.Layout.FilesSocket);

        BerWriter request = new();
        new FilesRequest(1, Unknown, 1, "accounts/a", new ReadFile(false, 0, 10)).Write(request);
        await socket.SendAsync(request.Written.ToArray());
        byte[] answer = new byte[4096];
        int octets = await socket.ReceiveAsync(answer);

        FilesRefused refused = Assert.IsType<FilesRefused>(FilesMessage.Decode(answer.AsSpan(0, octets), out _));
        Assert.Equal((1, code), (refused.Reference, refused.Refusal.Code));
        await files.StopAsync(CancellationToken.None);
    }
}
