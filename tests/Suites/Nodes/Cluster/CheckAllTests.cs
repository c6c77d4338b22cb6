namespace Ccr.Clustering.Tests;

/// <summary>The members of a cluster have no links until they share a transaction.</summary>
[Trait("Category", "Long")]
public sealed class CheckAllTests(ITestOutputHelper output) : NodeTest(output)
{
    [Fact]
    public async Task A_member_that_this_node_has_never_met_is_checked()
    {
        NewEtcd();
        Start("tokyo");
        Start("osaka");
        await Etcd.StartAsync();
        await AtAsync("osaka", "is drained", "drain");

        await AtAsync("tokyo", "(?s)tokyo, osaka: .*draining at osaka", "check", "--all");
    }
}
