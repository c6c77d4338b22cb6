namespace Ccr.Model;

/// <summary>A database decides in place of the manager's log (docs/internals/adr/0012).</summary>
public sealed class DecidingTests(ITestOutputHelper output)
{
    private const string Model = "deciding.pml";
    private const string Small = "-w18 -m1000"; // memory for few states: to clear more took longer than the search

    private static readonly Configuration[] Larger =
    [
        new("a database decides, 4 faults, 2 sweeps", "-DFAULTS=4 -DSWEEPS=2", "", Small, Model),
        new("a database decides, orders left by a crash", "-DFAULTS=2 -DLEFTOVER", "", Small, Model),
    ];

    public static TheoryData<string> Names => [.. Larger.Select(c => c.Name)];

    [Fact]
    [Trait("Category", "Integration")]
    public void A_small_configuration_keeps_the_invariants() =>
        Searches.Holds(new("a database decides", "-DFAULTS=2", "", Small, Model), output);

    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Names))]
    public void A_configuration_keeps_the_invariants(string name) =>
        Searches.Holds(Larger.Single(c => c.Name == name), output);

    [Fact]
    [Trait("Category", "Long")]
    public void Every_seeded_mistake_is_found() =>
        Searches.FindAll(Model, Mutant.Deciding, "deciding mutants", output, Small);

    [Fact]
    public void Each_seeded_mistake_stands_in_the_list_and_in_the_model() => Assert.Equal(
        Searches.SeededIn(File.ReadAllText(Path.Combine(Sources.Folder, Model))),
        Mutant.Deciding.Select(m => m.Number).Order());
}
