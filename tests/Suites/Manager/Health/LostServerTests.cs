using System.Text.Json.Nodes;
using Ccr.Client.Tests;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>A Server of one's own has gone.</summary>
[Trait("Category", "Integration")]
public sealed class LostServerTests : TwoCheckedNodes
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_is_reported_where_transactions_fail_on_it_and_until_it_is_back(bool isRemote)
    {
        await StartLinkedAsync();
        CheckedNode home = isRemote ? Osaka : Tokyo;
        await using (Serve(home, 1))
        {
            await Tokyo.FindsAsync("bank");
        }

        JsonNode? problem = null;
        await Until.TrueAsync(
            async () =>
            {
                Assert.NotNull(await Tokyo.TryOpenAsync("bank"));
                Tokyo.Skip(3);
                return (problem = (await Tokyo.ProblemsAsync()).SingleOrDefault()) is not null;
            },
            "the Server is reported");

        Assert.Equal(("server-lost", "bank"), ((string?)problem!["kind"], (string?)problem["subject"]));
        Assert.True((long)problem["ageMs"]! >= 20_000, $"{problem}");
        await using CcrServer again = Serve(home, 2);
        await Tokyo.RecoversAsync(); // without a transaction
    }

    [Fact]
    public async Task An_unused_Server_and_a_misspelled_name_are_no_problem()
    {
        await Tokyo.StartAsync();
        await using (Serve(Tokyo, 1))
        {
            await Tokyo.FindsAsync("bank");
        }

        for (int i = 0; i < 3; i++)
        {
            Assert.NotNull(await Tokyo.TryOpenAsync("bnak"));
            Tokyo.Skip(25);
            Assert.Empty(await Tokyo.ProblemsAsync());
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_is_forgotten_when_it_is_declared_gone_or_no_longer_wanted(bool isDeclared)
    {
        await Tokyo.StartAsync();
        await using (Serve(Tokyo, 1))
        {
            await Tokyo.FindsAsync("bank");
        }

        await Until.TrueAsync(async () => await Tokyo.TryOpenAsync("bank") is not null, "it has gone");
        Assert.NotNull(await Tokyo.TryOpenAsync("bank"));
        Assert.Empty(await Tokyo.ProblemsAsync());
        await Tokyo.ReportsAsync("server-lost", skipSeconds: 3);

        if (isDeclared)
        {
            Assert.Equal(0, (await Tokyo.CcrctlAsync("server", "gone", "bank", "--yes", "--i-know")).Code);
        }
        else
        {
            Tokyo.Skip(300);
        }

        Assert.Empty(await Tokyo.ProblemsAsync());
    }

    private static CcrServer Serve(CheckedNode node, long incarnation) => CcrServer.Start(
        new CcrServerOptions
        {
            Name = "bank",
            Kind = "test",
            Incarnation = incarnation,
            ManagerSocket = node.Manager.Layout.ManagerSocket,
            LocationSocket = node.Manager.Layout.LocationSocket,
        },
        new FakeResource());
}
