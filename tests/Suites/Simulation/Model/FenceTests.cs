namespace Ccr.Model;

/// <summary>The fence of a log in a shared store (ADR 0021).</summary>
[Trait("Category", "Long")]
public sealed class FenceTests(ITestOutputHelper output)
{
    private const string Model = "fence.pml";
    private const string Small = "-w18 -m1000";

    [Fact]
    public void The_fence_keeps_the_invariants() => Searches.Holds(new("the fence", "", "", Small, Model), output);

    [Fact]
    public void Every_seeded_mistake_is_found()
    {
        Assert.Equal(
            Searches.SeededIn(File.ReadAllText(Path.Combine(Sources.Folder, Model))),
            Mutant.Fence.Select(m => m.Number).Order());
        Searches.FindAll(Model, Mutant.Fence, "fence mutants", output, Small);
    }
}
