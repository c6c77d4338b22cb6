namespace Ccr.Model;

/// <summary>Every history of the model, in several sizes and shapes, keeps the invariants and ends.</summary>
[Trait("Category", "Integration")]
public sealed class ConfigurationsTests(ITestOutputHelper output)
{
    public static TheoryData<string> Names => [.. All.Select(c => c.Name)];

    private static IEnumerable<Configuration> All =>
    [
        .. Configuration.Ordinary, .. Evidence.Soak.IsOn ? Configuration.Long : [],
        .. Environment.GetEnvironmentVariable("CCR_MODEL") == "deep" ? Configuration.Deep : [],
    ];

    [Fact]
    public void A_small_configuration_keeps_the_invariants() => Searches.Holds(Configuration.Quick, output);

    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Names))]
    public void A_configuration_keeps_the_invariants(string name) =>
        Searches.Holds(All.Single(c => c.Name == name), output);
}
