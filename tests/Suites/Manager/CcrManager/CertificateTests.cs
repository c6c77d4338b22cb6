using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Ccr.Transport;

namespace Ccr.CcrManager.Tests;

/// <summary>A manager believes no name that its certificate does not prove (SEM-23).</summary>
public sealed class CertificateTests : IDisposable
{
    private static readonly NodeName Tokyo = NodeName.Parse("tokyo");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-c");
    private readonly TlsFolder _osaka;

    public CertificateTests()
    {
        _osaka = new NodeLayout(_folder.FullName).Tls;
        _osaka.Create(NodeName.Parse("osaka"), group: null, DateTimeOffset.UtcNow);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task APeerSpeaksForTheNodeOfItsCertificateAlone()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo", TrustOsaka);

        await using (RawPeer<LinkMessage> impostor = await CallAsync(manager))
        {
            impostor.Say(RawPeers.HelloOf("kyoto", 7, 1));
            LinkRefused refused = await impostor.ExpectAsync<LinkRefused>();
            Assert.Equal(RefusalCode.NotPermitted, refused.Refusal.Code);
            Assert.Contains("the certificate of osaka", refused.Refusal.Text, StringComparison.Ordinal);
        }

        await using RawPeer<LinkMessage> osaka = await CallAsync(manager);
        osaka.Say(RawPeers.HelloOf("osaka", 8, 1));
        Assert.Equal(Tokyo, (await osaka.ExpectAsync<LinkWelcome>()).Identity.Node);
    }

    [Fact]
    public async Task AManagerWithCertificatesHearsNobodyWithoutThem()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo", TrustOsaka);
        await using RawPeer<LinkMessage> plain = await manager.LinkAsync();
        plain.Say(RawPeers.HelloOf("osaka", 8, 1));
        await plain.ClosedAsync();
    }

    private void TrustOsaka(CcrManagerOptions options)
    {
        TlsFolder tls = new NodeLayout(options.Data).Tls;
        tls.Create(Tokyo, group: null, DateTimeOffset.UtcNow);
        tls.Trust(_osaka.NodeCertificate).Dispose();
        _osaka.Trust(tls.NodeCertificate).Dispose();
    }

    private async Task<RawPeer<LinkMessage>> CallAsync(ManagerFixture manager) => RawPeer<LinkMessage>.On(
        await FrameDialer.ConnectToNodeAsync(
            "tcp:" + manager.Address, Tokyo, NodeCredentials.OfNode(_osaka), CancellationToken.None));
}
