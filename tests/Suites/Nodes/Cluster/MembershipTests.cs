namespace Ccr.Clustering.Tests;

/// <summary>Nodes without a list of peers.</summary>
[Trait("Category", "Long")]
public sealed class MembershipTests(ITestOutputHelper output) : NodeTest(output)
{
    [Fact]
    public async Task Servers_are_found_without_etcd_and_an_undecided_transaction_of_a_lost_node_is_rolled_back()
    {
        NewEtcd();
        ServiceProcess tokyo = Start("tokyo", "before-force:log-commit"), osaka = Start("osaka");
        await Etcd.StartAsync();
        await AtAsync("tokyo", @"osaka\.files\tosaka", "locate", "osaka.files");
        await AtAsync("osaka", "(?i)committed", "run", "osaka.files:value write old");

        Etcd.Kill(0);
        await AtAsync("tokyo", @"osaka\.files\tosaka.*cache", "locate", "osaka.files", "--fresh");
        await AtAsync("osaka", "store-unreachable", "check", "--json");
        await using (CcrClient client = await CcrClient.ConnectAsync(Layout("osaka").ManagerSocket))
        {
            await Until.TrueAsync(
                async () => await Record.ExceptionAsync(async () => await client.TransOpenAsync(["osaka.files"]))
                    is CcrRefusedException { IsTransient: true } refused && refused.Message.Contains("etcd at"),
                "new transactions are rejected");
        }

        await Etcd.StartAsync();

        await CrashAsync("tokyo", tokyo, ["tokyo.files", "osaka.files"]);
        await AtAsync("osaka", @"\bold\b", "run", "osaka.files:value read");
        await AtAsync("osaka", "osaka is running", "cluster", "remove", "osaka", "--yes", "--i-know");
        await AtAsync("osaka", "(?s)has 0 unfinished.*is removed", "cluster", "remove", "tokyo", "--yes", "--i-know");
        await Start("tokyo").Exited.WaitAsync(Wait.Limit * 2);
        Assert.Contains("does not have the log that tokyo has used", Transport.NodeFiles.ReadText(OutputOf("tokyo")));

        osaka.Input.Close();
        await ShownAsync(@"osaka\t.*stopped");
    }
}
