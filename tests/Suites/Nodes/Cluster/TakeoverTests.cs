using Ccr.Transport;

namespace Ccr.Clustering.Tests;

/// <summary>A lost coordinator with certificates (SEM-23).</summary>
[Trait("Category", "Long")]
public sealed class TakeoverTests(ITestOutputHelper output) : NodeTest(output)
{
    [Fact]
    public async Task Only_a_deputy_that_both_sides_trust_ends_the_doubt_and_it_gives_the_name_back()
    {
        await NewEtcd().StartAsync();
        foreach (string node in (string[])["tokyo", "osaka", "kyoto"])
        {
            Layout(node).Tls.Create(NodeName.Parse(node), null, DateTimeOffset.UtcNow);
        }

        Trust("tokyo", "osaka");
        Trust("osaka", "tokyo");
        Trust("tokyo", "kyoto");
        Trust("kyoto", "osaka");
        ServiceProcess tokyo = Start("tokyo", AfterDecision), osaka = Start("osaka");
        Start("kyoto", null, "--http", "127.0.0.1:0");
        await ShownAsync(@"(?s)kyoto\.files\trunning.*osaka\.files\trunning.*tokyo\.files\trunning");
        await CrashAsync("tokyo", tokyo, ["tokyo.files", "osaka.files"]);
        osaka.Kill();

        // kyoto is a member, but only tokyo has trusted it.
        await ShownAsync(@"tokyo\t\d+\tkyoto\tthe lease of tokyo has expired");
        await AtAsync("kyoto", "osaka has not trusted it", "check");
        Start("osaka");
        await Until.TrueAsync(
            () => NodeFiles.ReadText(OutputOf("osaka")).Contains("it is a deputy of tokyo"), "a rejection", 60_000);
        await AtAsync("osaka", "tokyo:", "list");

        Trust("osaka", "kyoto");
        await CommittedAtAsync("osaka");
        await AtAsync("osaka", "file Server on its machine had prepared waits for that machine", "check");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Uri console = new(NodeLayout.ReadAddress(Path.Combine(Layout("kyoto").Root, "http.address"))!);
        await Until.TrueAsync(
            async () => (await http.GetStringAsync(new Uri(console, "api/state"))).Contains("the lease of tokyo"),
            "the console shows the takeover");

        Start("tokyo");
        await CommittedAtAsync("tokyo");
        await ShownAsync(@"tokyo\t\d+\ttokyo\tthe node has returned");
    }

    private void Trust(string node, string other) =>
        Layout(node).Tls.Trust(Layout(other).Tls.NodeCertificate).Dispose();
}
