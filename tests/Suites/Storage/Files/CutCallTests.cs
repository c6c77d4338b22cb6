using System.Threading.Channels;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Service;
using Ccr.Resources.Files.Tests.Support;
using Ccr.TestSupport;
using Ccr.Transport;

namespace Ccr.Resources.Files.Tests;

/// <summary>A large call that ends after its first part. The test answers in place of the Server.</summary>
public sealed class CutCallTests
{
    private const string Tokyo = "tokyo.files";
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_half_done_call_can_be_neither_committed_nor_read(bool cancels)
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        using Workbench bench = await new Workbench().OpenAsync();
        Requests requests = new();
        await using FrameListener listener = FrameListener.Start("tcp:127.0.0.1:0", requests);
        CcrServerOptions options = new()
        {
            Name = Tokyo,
            Kind = "files",
            Incarnation = 1,
            ManagerSocket = manager.Layout.ManagerSocket,
            Addresses = [listener.Address, "unused:files.sock"], // by this name, CcrFiles knows a file Server
        };
        await using CcrServer server = CcrServer.Start(options, new FileBranches(bench.Store));
        await server.Registered.WaitAsync(WaitLimit);
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Layout.ManagerSocket);
        await using CcrFiles files = new();
        await using AtomicAction action = await client.TransOpenAsync([Tokyo]);
        using CancellationTokenSource cancel = new();

        Task call = files.ReplaceAsync(action, Tokyo, "a", new byte[FileLimits.ContentOctetsMax + 1], cancel.Token);
        Task read = files.ReadAsync(action, Tokyo, "a");
        (FramedConnection connection, FilesRequest first) = await requests.NextAsync();
        Answer(connection, new FilesReply(first.Reference, true, FileLimits.ContentOctetsMax, default));
        (_, FilesRequest second) = await requests.NextAsync();
        Assert.Equal<(int?, int?)>((1, 0), (first.Following, second.Following));
        if (cancels)
        {
            await cancel.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call.WaitAsync(WaitLimit));
        }
        else
        {
            Answer(connection, new FilesRefused(second.Reference, new Refusal(RefusalCode.Limit, "Too large.")));
            await Assert.ThrowsAsync<CcrRefusedException>(() => call.WaitAsync(WaitLimit));
        }

        await Assert.ThrowsAsync<CcrRefusedException>(() => read.WaitAsync(WaitLimit));
        await Assert.ThrowsAsync<CcrRolledBackException>(() => action.CommitAsync());
    }

    private static void Answer(FramedConnection connection, FilesMessage answer)
    {
        connection.Send(answer);
        connection.Flush();
    }

    private sealed class Requests : IFrameSink
    {
        private readonly Channel<(FramedConnection, FilesRequest)> _received =
            Channel.CreateUnbounded<(FramedConnection, FilesRequest)>();

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame) =>
            _received.Writer.TryWrite((connection, (FilesRequest)FilesMessage.Decode(frame, out _)!));

        public void OnClosed(FramedConnection connection, string reason) => _received.Writer.TryComplete();

        internal Task<(FramedConnection, FilesRequest)> NextAsync() =>
            _received.Reader.ReadAsync().AsTask().WaitAsync(WaitLimit);
    }
}
