using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>Two running nodes cannot link because of TLS. The program and the operator are told so.</summary>
[Trait("Category", "Integration")]
public sealed class TlsCauseTests : TwoCheckedNodes
{
    [Theory]
    [InlineData("osaka does not trust tokyo", "may not trust this node")]
    [InlineData("tokyo does not trust osaka", "is not trusted here")]
    [InlineData("that of tokyo has expired", "this node's certificate is only valid")]
    [InlineData("that of osaka has expired", "is only valid")]
    [InlineData("tokyo has none", "osaka requires TLS")]
    [InlineData("osaka has none", "it may have no certificate")]
    public async Task The_cause_is_the_certificate(string fault, string cause)
    {
        foreach ((CheckedNode node, string name) in new[] { (Tokyo, "tokyo"), (Osaka, "osaka") })
        {
            if (fault != $"{name} has none")
            {
                node.CreateCertificate(yearsAgo: fault == $"that of {name} has expired" ? 11 : 0);
            }
        }

        foreach ((CheckedNode node, CheckedNode other, string name) in
            new[] { (Tokyo, Osaka, "tokyo"), (Osaka, Tokyo, "osaka") })
        {
            if (node.Tls.Exists && other.Tls.Exists && !fault.StartsWith($"{name} does not", StringComparison.Ordinal))
            {
                node.Trust(other);
            }
        }

        await StartAsync();

        await Tokyo.ReportsAsync("peer-unreachable", words: cause);
        string? error = null;
        await Until.TrueAsync(
            async () => $"{error = await Tokyo.TryOpenAsync("osaka.files")}".Contains(cause, StringComparison.Ordinal),
            () => $"the program is told the cause, but gets: {error}", Wait.Limit);
        Assert.DoesNotMatch("is running|did not answer|admit the user", error);
    }

    /// <summary>The rejection arrives as an end or as a reset, before or after the caller's first frame.</summary>
    [Fact]
    public async Task Each_rejected_call_names_the_trust()
    {
        Tokyo.CreateCertificate();
        Osaka.CreateCertificate();
        Tokyo.Trust(Osaka);
        await Osaka.StartAsync();
        string address = "tcp:" + Osaka.Manager.Address.Replace("127.0.0.2", "127.0.0.1", StringComparison.Ordinal);
        Transport.NodeCredentials own = Transport.NodeCredentials.OfNode(Tokyo.Tls)!;

        for (int i = 0; i < 30; i++)
        {
            await using var call = RawPeer<LinkMessage>.On(
                await Transport.FrameDialer.ConnectToNodeAsync(address, NodeName.Parse("osaka"), own, default));
            call.Say(RawPeers.HelloOf("tokyo", 7, 1));
            Assert.Contains("may not trust this node", await call.ClosedAsync(), StringComparison.Ordinal);
        }
    }
}
