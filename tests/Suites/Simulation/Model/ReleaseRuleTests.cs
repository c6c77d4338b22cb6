namespace Ccr.Model;

/// <summary>The release of responses after a direct commit (ADR 0038).</summary>
[Trait("Category", "Long")]
public sealed class ReleaseRuleTests(ITestOutputHelper output)
{
    private const string Model = "release.pml";
    private const string Small = "-w22 -m1000";

    [Fact]
    public void No_released_response_is_undone() =>
        Searches.Holds(new("the release rule", "", "", Small, Model), output);

    [Fact]
    public void Every_seeded_mistake_is_found()
    {
        Assert.Equal(
            Searches.SeededIn(File.ReadAllText(Path.Combine(Sources.Folder, Model))),
            Mutant.Release.Select(m => m.Number).Order());
        Searches.FindAll(Model, Mutant.Release, "release mutants", output, Small);
    }
}
