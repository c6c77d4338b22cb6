using Ccr.Transport;

namespace Ccr.Clustering.Tests;

/// <summary>ccrctl cluster join and leave.</summary>
[Trait("Category", "Long")]
public sealed class MoveTests(ITestOutputHelper output) : NodeTest(output)
{
    [Fact]
    public async Task A_decision_survives_the_way_in_and_out_and_a_peer_that_missed_both_accepts_the_log()
    {
        await NewEtcd().StartAsync();
        string address = $"127.0.0.1:{KeptPort.Take()}";
        string[] cluster = ["--cluster", $"{Etcd.Urls}/shop"];
        ServiceProcess osaka = Up("osaka", null, "--listen", address);
        ServiceProcess tokyo = Up("tokyo", AfterDecision, "--peer", $"osaka={address}");
        await AtAsync("osaka", @"osaka\.files", "status");
        await AtAsync("osaka", "is already run by", ["cluster", "join", .. cluster]);
        await CrashAsync("tokyo", tokyo, ["tokyo.files", "osaka.files"]);
        osaka.Kill();
        await FailsAsync(Up("tokyo", null, cluster), "ccrctl cluster join");

        await AtAsync("tokyo", "is in the cluster shop, with [1-9]", ["cluster", "join", .. cluster]);
        await FailsAsync(Up("tokyo", null), "ccrctl cluster leave");
        tokyo = Up("tokyo", null, cluster);
        await CommittedAtAsync("tokyo");
        tokyo.Kill();

        await AtAsync("tokyo", "with [1-9].* without the cluster", "cluster", "leave");
        await ShownAsync("has no members");
        Up("tokyo", null);
        Up("osaka", null, "--listen", address);
        await CommittedAtAsync("osaka");
    }

    private ServiceProcess Up(string node, string? failpoint, params string[] more) => Run(
        node,
        failpoint,
        ["--node", node, "--data", Layout(node).Root, .. more, .. node == "tokyo" ? AnyPort : []]);

    private static string[] AnyPort => ["--listen", "127.0.0.1:0"];

    private async Task FailsAsync(ServiceProcess tokyo, string advice)
    {
        await tokyo.Exited.WaitAsync(Wait.Limit * 2);
        Assert.Equal(2, tokyo.ExitCode);
        Assert.Contains(advice, NodeFiles.ReadText(OutputOf("tokyo")));
    }
}
