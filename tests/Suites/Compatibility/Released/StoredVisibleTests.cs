using System.Text.Json.Nodes;

namespace Ccr.Released.Tests;

/// <summary>
/// A caller and its service of release 824f871f were killed after the notice "visible". Both databases have the sale
/// "decided". The service's log lacks its forget record, so its branch comes back in doubt.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredVisibleTests
{
    private const string Caller = StoredServices.Caller, Service = StoredServices.Service;
    private const string Transaction = "shop-r1:1.65540";

    [Theory]
    [InlineData(Caller, Service)]
    [InlineData(Service, Caller)]
    public async Task Both_finish_the_commit_without_damage(string first, string second)
    {
        await using StoredServer server =
            await StoredServer.StartAsync(new ServerArchive(ServerArchive.Sixth, StoredServer.PostgreSql));
        Assert.Equal(["committed"], await OutcomesAsync(server, Caller));
        Assert.Equal(["in doubt"], await OutcomesAsync(server, Service));
        await using StoredServices services = new(server.TextOf);

        await services.StartAsync(first);
        await services.StartAsync(second);

        // A finished transaction can stay in a log until its next flush.
        int sales = 0;
        await Until.TrueAsync(
            async () =>
            {
                await services.SellAsync($"old-{++sales}");
                return await OutcomesAsync(server, Caller) is [] && await OutcomesAsync(server, Service) is [];
            },
            "both logs have finished the transaction", 120_000);
        foreach (string name in (string[])[Caller, Service])
        {
            await server.AssertDecidedAsync(name, name);
            string report = "";
            await Until.TrueAsync(
                async () => ((_, report) = await server.AskInAsync(name, "check")) is (0, _), () => report, Wait.Limit);
        }
    }

    /// <summary>The outcome of the stored transaction, while a log has one of its branches.</summary>
    private static async Task<string[]> OutcomesAsync(StoredServer server, string application) =>
    [
        .. JsonNode.Parse((await server.AskInAsync(application, "list", "--json")).Output)!["actions"]!.AsArray()
            .Where(one => $"{one!["action"]}" == Transaction && one!["branches"]!.AsArray().Count > 0)
            .Select(one => $"{one!["outcome"]}"),
    ];
}
