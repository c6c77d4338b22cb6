namespace Ccr.Model;

/// <summary>Transactions without the log store, beside clones and released replicas (ADR 0031).</summary>
[Trait("Category", "Long")]
public sealed class StandaloneTests(ITestOutputHelper output)
{
    private const string Model = "standalone.pml";
    private const string Small = "-w22 -m1000";

    [Fact]
    public void Standalone_transactions_keep_the_invariants() =>
        Searches.Holds(new("standalone transactions", "", "", Small, Model), output);

    [Fact]
    public void Every_seeded_mistake_is_found()
    {
        Assert.Equal(
            Searches.SeededIn(File.ReadAllText(Path.Combine(Sources.Folder, Model))),
            Mutant.Standalone.Select(m => m.Number).Order());
        Searches.FindAll(Model, Mutant.Standalone, "standalone mutants", output, Small);
    }
}
