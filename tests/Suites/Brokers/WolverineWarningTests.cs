using Ccr.Brokers.Tests.Features;

namespace Ccr.Brokers.Tests;

/// <summary>Before any message, the log names each feature that does not work in Ccr's transaction.</summary>
[Trait("Category", "Long")]
public sealed class WolverineWarningTests
{
    private const string OtherStore = "a store of a tenant, or an ancillary store";

    [Fact]
    public async Task The_start_names_the_attributes_of_single_handlers() => Assert.Equal(
        ["Deduplicating.Handle: [Deduplicated]", "Slow.Handle: a timeout of 3600 s"],
        await WarningsAsync("", typeof(Ordinary), typeof(Deduplicating), typeof(Slow)));

    [Theory]
    [InlineData("tenants", typeof(Ordinary), OtherStore)]
    [InlineData("ancillary", typeof(OfOtherStore), OtherStore)]
    public async Task The_start_names_a_setting_that_follows_UseCcrTransactions(
        string setup, Type handler, string feature) =>
        Assert.Equal([$"{handler.Name}.Handle: {feature}"], await WarningsAsync(setup, handler));

    private static async Task<string[]> WarningsAsync(string setup, params Type[] handlers)
    {
        WarningShop shop = new(setup, handlers);
        await shop.InitializeAsync();
        string[] warnings = WarningShop.WarningsOf(shop);
        await shop.DisposeAsync();
        return warnings;
    }
}
