namespace Ccr.Model;

/// <summary>Each seeded mistake of the protocol is found, by the invariant that speaks of it.</summary>
public sealed class MutantsTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Long")]
    public void Every_seeded_mistake_is_found() => Searches.FindAll("ccr.pml", Mutant.All, "mutants", output);

    [Fact]
    public void Each_seeded_mistake_stands_in_the_list_and_in_the_model()
    {
        string model = string.Concat(Directory.GetFiles(Sources.Folder, "*.h").Select(File.ReadAllText));
        int[] seeded = Searches.SeededIn(model);
        Assert.Equal(seeded, Mutant.All.Select(m => m.Number).Order());
        Assert.True(seeded.Length >= 20);
    }
}
