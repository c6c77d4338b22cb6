namespace Ccr.Model;

/// <summary>The one-phase commit of an only Server, with damage (SEM-5).</summary>
[Trait("Category", "Long")]
public sealed class OnePhaseModelTests(ITestOutputHelper output)
{
    private const string Model = "one-phase.pml";
    private const string Small = "-w16 -m1000";

    [Fact]
    public void The_Client_and_the_log_learn_what_happened() =>
        Searches.Holds(new("one-phase damage", "", "", Small, Model), output);

    [Fact]
    public void Every_seeded_mistake_is_found()
    {
        Assert.Equal(
            Searches.SeededIn(File.ReadAllText(Path.Combine(Sources.Folder, Model))),
            Mutant.OnePhase.Select(m => m.Number).Order());
        Searches.FindAll(Model, Mutant.OnePhase, "one-phase mutants", output, Small);
    }
}
