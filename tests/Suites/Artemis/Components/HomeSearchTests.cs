using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis.Tests;

/// <summary>"join" without --at, before a Location Server that answers as the test says.</summary>
public sealed class HomeSearchTests : IFrameSink, IAsyncLifetime
{
    private const string Silence = "tokyo did not answer: try again when it does.";
    private static readonly NodeName Tokyo = NodeName.Parse("tokyo");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-");
    private readonly FrameListener _location;
    private readonly NodeLayout _node;
    private Func<LookUp, LocationMessage> _answer = null!;
    private int _asked;

    public HomeSearchTests()
    {
        _node = new NodeLayout(_folder.CreateSubdirectory("nara").FullName);
        _node.Tls.Create(NodeName.Parse("nara"), group: null, DateTimeOffset.UtcNow);
        TlsFolder other = new NodeLayout(_folder.CreateSubdirectory("tokyo").FullName).Tls;
        other.Create(Tokyo, group: null, DateTimeOffset.UtcNow);
        _node.Tls.Trust(other.NodeCertificate).Dispose();
        _location = FrameListener.Start("unix:" + _node.LocationSocket, this);
    }

    [Theory]
    [InlineData(RefusalCode.NodeUnreachable)]
    [InlineData(RefusalCode.RetryLater)]
    public async Task A_node_that_has_not_answered_yet_is_asked_again(RefusalCode passing)
    {
        _answer = asked => _asked == 1
            ? new LocationRefused(asked.Reference, new(passing, Silence))
            : new PlaceFound(asked.Reference, new(asked.Server, Tokyo, "artemis", 1, ["tcp:127.0.0.1:1"]), false);

        Assert.Equal("tokyo", await FindAsync(TimeProvider.System));
    }

    [Fact]
    public async Task A_node_that_stays_silent_is_named()
    {
        FakeTimeProvider time = new();
        _answer = asked =>
        {
            time.Advance(PartLimits.PauseTimeout);
            return new LocationRefused(asked.Reference, new(RefusalCode.NodeUnreachable, Silence));
        };

        IOException failed = await Assert.ThrowsAsync<IOException>(() => FindAsync(time));
        Assert.EndsWith(Silence, failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_no_of_all_nodes_is_final()
    {
        _answer = asked => new LocationRefused(asked.Reference, new(RefusalCode.NoSuchServer, "Nobody has it."));

        IOException failed = await Assert.ThrowsAsync<IOException>(() => FindAsync(TimeProvider.System));
        Assert.StartsWith("The group 'shop' is not running here", failed.Message, StringComparison.Ordinal);
        Assert.Equal(1, _asked);
    }

    void IFrameSink.OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        _asked++;
        connection.Send(_answer((LookUp)LocationMessage.Decode(frame, out _)!));
        connection.Flush();
    }

    void IFrameSink.OnClosed(FramedConnection connection, string reason)
    {
        // Each look-up has a connection of its own.
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _location.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private Task<string> FindAsync(TimeProvider time) =>
        HomeSearch.FindAsync(_node, new GroupFolder(_folder.FullName, "shop"), time, CancellationToken.None);
}
