using Ccr.LocationServer;
using Ccr.Services.Hosting;

namespace Ccr.Services.Tests;

/// <summary>Variables of the environment that were meant to be settings.</summary>
public sealed class VariableTests
{
    [Theory]
    [InlineData("CCR_NOED", "did you mean CCR_NODE?")]
    [InlineData("CCR_LISTEN", "did you mean CCR_LOCATION__LISTEN?")]
    [InlineData("ccr_location__lisen", "did you mean CCR_LOCATION__LISTEN?")]
    [InlineData("CCR_LOCATION_LISTEN", "did you mean CCR_LOCATION__LISTEN?")]
    public void One_that_sets_nothing_is_told_with_the_nearest_that_does(string variable, string expected) =>
        Assert.EndsWith(expected, Assert.Single(Misspelt(variable)), StringComparison.Ordinal);

    [Theory]
    [InlineData("CCR_NODE")]
    [InlineData("CCR_Location__Listen")]
    [InlineData("CCR_LOCATION__PEERS__OSAKA")]
    [InlineData("CCR_MANAGER__LISTEN")] // of another service of the node
    [InlineData("CCR_ACCESS__GROUP")]
    [InlineData("CCR_STOP_WITH_INPUT")]
    [InlineData("CCR_FAILPOINT")]
    [InlineData("CCR_NATIVE")]
    [InlineData("NODE")]
    public void Nothing_is_said_of_others(string variable) => Assert.Empty(Misspelt(variable));

    private static IEnumerable<string> Misspelt(string variable) =>
        ServiceSettings.Misspelt([variable], "Location", typeof(LocationOptions));
}
