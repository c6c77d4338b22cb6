using Ccr.Ccrctl;

namespace Ccr.Runtime.Tests;

/// <summary>What ccrctl advises for a store.</summary>
[Trait("Category", "Integration")]
public sealed class StoreAdviceTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData("need a URL such as mariadb://", "check")]
    [InlineData("Nothing needs to be recovered.", "recover")]
    [InlineData("pass --data DIR", "show", "tokyo:1.1")]
    public async Task It_names_a_step_that_works(string advice, params string[] words)
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", true));
        await WriteAsync(CcrOf(await StartReplicaAsync(SettingsOf(orders, stock))), 1, orders, stock);
        using StringWriter printed = new();
        Dictionary<string, string> variables = new()
        {
            ["CCR_STORE"] = orders.Text,
            ["ConnectionStrings__stock"] = $"{stock.Text};AllowUserVariables=true",
        };

        await CommandLine.RunAsync(
            words, new Terminal(printed, printed, TextReader.Null, false) { Variable = variables.GetValueOrDefault },
            default);

        Assert.Contains(advice, $"{printed}");
        Assert.DoesNotContain("--kind", $"{printed}");
    }
}
