using Ccr.Artemis.Groups.Support;

namespace Ccr.Artemis.Groups;

/// <summary>Transactions between a node of the last release and a node of this version.</summary>
[Collection(nameof(Release))]
[Trait("Category", "Long")]
public sealed class MixedReleaseTransactionTests
{
    /// <summary>
    /// The superior is killed after its second commit decision. The subordinate is killed while it is in doubt.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Old_and_new_nodes_commit_roll_back_and_recover_together(bool superiorIsOld)
    {
        Release release = await Release.OfAsync(Release.Last);
        await using Machine superior = new("m0", "/"), subordinate = new("m1", "/");
        (superiorIsOld ? superior : subordinate).Release = release;
        await subordinate.StartAsync(null);
        subordinate.ServeFiles();
        await superior.StartAsync(subordinate, "after-force:log-commit@2");
        superior.ServeFiles();
        await FindsFilesAsync(superior);

        await AssertRunsAsync(0, superior, "m0.files:a write 100", "m1.files:b write 50");
        await AssertRunsAsync(1, superior, "m1.files:b add 500", "m0.files:a add -500 min 0");
        await BalancesAreAsync(superior, "100", subordinate, "50");

        Task transfer = AssertRunsAsync(0, superior, "m0.files:a add -30", "m1.files:b add 30");
        await superior.ManagerEndedAsync();
        Assert.Contains("in doubt", (await subordinate.CcrctlAsync("list")).Output, StringComparison.Ordinal);
        await subordinate.RestartWithFilesAsync(superior);
        Assert.Equal("50", subordinate.Content("b"));
        await superior.RestartWithFilesAsync(subordinate);
        await BalancesAreAsync(superior, "70", subordinate, "80");
        await transfer;

        await FindsFilesAsync(subordinate);
        await AssertRunsAsync(0, subordinate, "m0.files:a add 1", "m1.files:b add -1");
        await BalancesAreAsync(superior, "71", subordinate, "79");
        foreach (Machine node in new[] { superior, subordinate })
        {
            await Until.TrueAsync(
                async () => (await node.CcrctlAsync("list", "--json")).Output
                    .Contains("\"total\": 0", StringComparison.Ordinal),
                $"nothing is open at {node.Name}", limitMs: 120_000);
        }
    }

    private static Task FindsFilesAsync(Machine node) => Until.TrueAsync(
        async () => (await node.CcrctlAsync("run", "m0.files:a read", "m1.files:b read")).Code == 0,
        $"{node.Name} reads from both file servers", limitMs: 120_000);

    private static async Task AssertRunsAsync(int expected, Machine node, params string[] steps)
    {
        (int code, _) = await node.CcrctlAsync(["run", .. steps]);
        Assert.True(code == expected, $"Exit code {code}, not {expected}. {node.Said}");
    }

    private static Task BalancesAreAsync(Machine first, string a, Machine second, string b) => Until.TrueAsync(
        () => (first.Content("a"), second.Content("b")) == (a, b), $"the balances are {a} and {b}", limitMs: 120_000);
}
