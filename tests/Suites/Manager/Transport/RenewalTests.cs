using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport.Tests;

/// <summary>A node's certificate is renewed, and at no moment does somebody who trusted it not do so.</summary>
public sealed class RenewalTests : IDisposable
{
    private static readonly NodeName Tokyo = NodeName.Parse("tokyo");
    private static readonly NodeName Osaka = NodeName.Parse("osaka");

    private readonly SocketFolder _folder = new();
    private readonly TlsFolder _tokyo;
    private readonly TlsFolder _osaka;

    public RenewalTests()
    {
        _tokyo = Make("tokyo", DateTimeOffset.UtcNow);
        _osaka = Make("osaka", DateTimeOffset.UtcNow);
        _tokyo.Trust(_osaka.NodeCertificate).Dispose();
        _osaka.Trust(_tokyo.NodeCertificate).Dispose();
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Old_and_new_are_valid_side_by_side_for_the_node_and_its_applications()
    {
        await using FrameListener listener = Listen(_osaka);
        NodeCredentials running = NodeCredentials.OfNode(_tokyo)!;
        string before = TlsFolder.Fingerprint(_tokyo.ReadOwn("node"));

        _tokyo.Renewal.Begin(DateTimeOffset.UtcNow);
        Assert.True(_tokyo.Renewal.IsUnderWay);
        await MeetAsync(listener, running);

        _osaka.Trust(_tokyo.Renewal.NextCertificate).Dispose();
        Assert.Equal(2, _osaka.TrustedNodes().Length);
        await MeetAsync(listener, running);
        await MeetAsync(listener, NodeCredentials.OfApplication(_tokyo)!);

        _tokyo.Renewal.Show();
        Assert.False(_tokyo.Renewal.IsUnderWay);
        Assert.NotEqual(before, TlsFolder.Fingerprint(_tokyo.ReadOwn("node")));
        await MeetAsync(listener, running); // it was not started again
        await MeetAsync(listener, NodeCredentials.OfApplication(_tokyo)!);

        _osaka.Trust(_tokyo.NodeCertificate, alone: true).Dispose();
        Assert.Equal(
            TlsFolder.Fingerprint(_tokyo.ReadOwn("node")), TlsFolder.Fingerprint(Assert.Single(_osaka.TrustedNodes())));
        await MeetAsync(listener, running);
    }

    /// <summary>Every file in "trusted" counts there, under whatever name; "node trust" keeps one a node.</summary>
    [Fact]
    public async Task A_node_of_the_released_version_goes_on_with_the_old_one_and_takes_the_new_one_as_a_file()
    {
        await using FrameListener listener = Listen(_osaka);
        NodeCredentials running = NodeCredentials.OfNode(_tokyo)!;
        _tokyo.Renewal.Begin(DateTimeOffset.UtcNow);
        File.Copy(_tokyo.Renewal.NextCertificate, Path.Combine(_osaka.Root, "trusted", "tokyo-next.crt"));
        await MeetAsync(listener, running);
        _tokyo.Renewal.Show();
        await MeetAsync(listener, running);

        Assert.True(_osaka.Distrust(Tokyo));
        Assert.Empty(_osaka.TrustedNodes());
    }

    [Fact]
    public void A_certificate_that_renews_nothing_takes_the_place_of_all_others_of_its_node()
    {
        TlsFolder again = new(Path.Combine(_folder.Path, "again"));
        again.Create(Tokyo, group: null, DateTimeOffset.UtcNow);
        _osaka.Trust(again.NodeCertificate).Dispose();
        Assert.Equal(
            TlsFolder.Fingerprint(again.ReadOwn("node")), TlsFolder.Fingerprint(Assert.Single(_osaka.TrustedNodes())));
    }

    [Fact]
    public async Task Once_the_old_one_has_ended_the_next_is_shown_by_itself()
    {
        TlsFolder kyoto = Make("kyoto", DateTimeOffset.UtcNow.AddYears(-10)); // ended a moment ago
        kyoto.Trust(_osaka.NodeCertificate).Dispose();
        kyoto.Renewal.Begin(DateTimeOffset.UtcNow);
        _osaka.Trust(kyoto.Renewal.NextCertificate).Dispose();
        await using FrameListener listener = Listen(_osaka);
        await MeetAsync(listener, NodeCredentials.OfNode(kyoto)!);
    }

    [Fact]
    public void Where_there_is_nothing_to_renew_or_to_show_a_sentence_says_what_to_do()
    {
        CertificateRenewal none = new TlsFolder(Path.Combine(_folder.Path, "none")).Renewal;
        Assert.Contains(
            "ccrctl node init", Assert.Throws<IOException>(() => none.Begin(DateTimeOffset.UtcNow)).Message,
            StringComparison.Ordinal);
        Assert.Contains("ccrctl node renew", Assert.Throws<IOException>(none.Show).Message, StringComparison.Ordinal);
        _tokyo.Renewal.Begin(DateTimeOffset.UtcNow);
        Assert.Contains(
            "ccrctl node renew --activate",
            Assert.Throws<IOException>(() => _tokyo.Renewal.Begin(DateTimeOffset.UtcNow)).Message,
            StringComparison.Ordinal);
    }

    /// <summary>Whenever "show" is killed, the certificate has its key beside it; once more finishes it.</summary>
    [Fact]
    public void A_certificate_finds_its_key_among_several()
    {
        string key = Path.Combine(_tokyo.Root, "node.key");
        string own = File.ReadAllText(key);
        File.WriteAllText(key, File.ReadAllText(Path.Combine(_osaka.Root, "node.key")) + own);
        using X509Certificate2 found = _tokyo.ReadOwn("node");
        Assert.True(found.HasPrivateKey);

        File.Copy(Path.Combine(_osaka.Root, "node.key"), key, overwrite: true);
        Assert.Contains(
            "does not contain the matching key", Assert.Throws<IOException>(() => _tokyo.ReadOwn("node")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_log_says_so_once_a_day_before_one_ends()
    {
        DateTimeOffset ends = DateTimeOffset.UtcNow.AddYears(10);
        FakeTimeProvider time = new(ends - TransportLimits.CertificateEndsSoon - TimeSpan.FromHours(1));
        List<string> lines = [];
        FrameListenerOptions options = new()
        {
            Credentials = NodeCredentials.OfNode(_osaka),
            Time = time,
            Log = lines.Add,
        };
        await using FrameListener listener = FrameListener.Start("tcp:127.0.0.1:0", new RecordingSink(), options);
        time.Advance(TimeSpan.Zero);
        Assert.Empty(lines);

        time.Advance(TimeSpan.FromDays(1));
        Assert.Equal(2, lines.Count);
        Assert.StartsWith("The certificate of osaka ends on ", lines[0], StringComparison.Ordinal);
        Assert.EndsWith("'ccrctl node renew' creates the next one.", lines[0], StringComparison.Ordinal);
        Assert.EndsWith("which 'ccrctl node renew' creates at tokyo.", lines[1], StringComparison.Ordinal);
    }

    private static FrameListener Listen(TlsFolder node) => FrameListener.Start(
        "tcp:127.0.0.1:0", new RecordingSink { Frame = static (c, f) => { c.SendEncoded(f); c.Flush(); } },
        new FrameListenerOptions { Credentials = NodeCredentials.OfNode(node), ApplicationsToo = true });

    private static async Task MeetAsync(FrameListener listener, NodeCredentials own)
    {
        RecordingSink client = new();
        await using FramedConnection connection = FramedConnection.Start(
            await FrameDialer.ConnectToNodeAsync(listener.Address, Osaka, own, CancellationToken.None), client);
        connection.Send(new Raw(Raw.Frame(1)));
        connection.Flush();
        Assert.Equal("80015A/3", await client.NextFrameAsync());
    }

    private TlsFolder Make(string node, DateTimeOffset from)
    {
        TlsFolder folder = new(Path.Combine(_folder.Path, node));
        folder.Create(NodeName.Parse(node), group: null, from);
        return folder;
    }
}
