using System.Text.Json.Nodes;
using Ccr.Windows.Support;

namespace Ccr.Platforms.Support;

/// <summary>What two nodes must do on each platform.</summary>
internal static class TwoNodes
{
    private static readonly string[] Transfer = ["run", "tokyo.files:alice add -30 min 0", "osaka.files:bob add 30"];

    /// <summary>Both are killed with a transfer in doubt, finish it, commit another one, and stop in order.</summary>
    public static async Task KillAndRecoverAsync(NodeProgram tokyo, NodeProgram osaka)
    {
        await osaka.StartAsync();
        await tokyo.StartAsync("after-force:log-commit@2");
        await tokyo.CtlAsync("run", "tokyo.files:alice write 100", "osaka.files:bob write 50");
        using (tokyo.StartCtl(Transfer))
        {
            await tokyo.Process.EndsAsync(tokyo.Killed); // it has decided, and told nobody
        }

        await osaka.StartAsync();
        Assert.Contains("tokyo:1.", await osaka.CtlAsync("list"));
        Assert.Equal(("100", "50"), (tokyo.Read("alice"), osaka.Read("bob")));
        await tokyo.StartAsync();
        await Until.TrueAsync(() => (tokyo.Read("alice"), osaka.Read("bob")) == ("70", "80"), "done", Running.LimitMs);

        Assert.Contains("80 -> 110", await osaka.CtlAsync(Transfer));
        foreach (NodeProgram node in (NodeProgram[])[tokyo, osaka])
        {
            Assert.Contains("has stopped.", await node.Process.CtrlCAsync());
            JsonNode log = JsonNode.Parse(await node.CtlAsync("log", "verify", "--json"))!;
            Assert.Equal((2, 0), ((int)log["epoch"]!, log["notices"]!.AsArray().Count));
        }
    }
}
