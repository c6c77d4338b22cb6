namespace Ccr.Mutations.Tests;

/// <summary>The catalogue fits the source, and the detectors find all of it.</summary>
public sealed class SeededFaultTests
{
    private static readonly string Checkout = Repository.Root;

    [Fact]
    public void Every_seeded_fault_fits_the_source()
    {
        IReadOnlyList<SeededFault> faults = Repository.Faults(Checkout);
        string folder = Directory.CreateTempSubdirectory("ccr-mutations-").FullName;
        try
        {
            new SeededTree(Checkout, folder).Write(faults);
            string switches = File.ReadAllText(Path.Combine(folder, "tree/src/Core/Protocol/Mutant.cs"));
            Assert.All(faults, fault => Assert.Contains($" {fault.Switch} =", switches, StringComparison.Ordinal));
            Assert.True(faults.Count >= 40, $"there are {faults.Count} seeded faults");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public void A_change_whose_lines_are_gone_is_refused_in_words()
    {
        SeededFault fault = new("some-fault", "Something.", Detector.Simulator, []);
        Change change = new("src/A.cs", "gone();\n", "$mutant;\n");
        Assert.Contains("some-fault",
            Assert.Throws<FormatException>(() => SeededTree.Apply(fault, change, "here();\n")).Message,
            StringComparison.Ordinal);
        Assert.Throws<FormatException>(() => SeededTree.Apply(fault, change, "gone();\ngone();\n"));
        Assert.Equal("a\nglobal::Ccr.Protocol.Mutant.SomeFault;\nb", SeededTree.Apply(fault, change, "a\ngone();\nb"));
    }

    [Fact]
    public void The_product_itself_has_no_switch_for_any_fault() => Assert.All(
        Directory.EnumerateFiles(Path.Combine(Checkout, "src"), "*.cs", SearchOption.AllDirectories),
        file => Assert.DoesNotContain("Mutant.", File.ReadAllText(file), StringComparison.Ordinal));

    [Fact]
    [Trait("Category", "Long")]
    public Task Every_seeded_fault_is_found() =>
        AssertFoundAsync(fault => fault.Detector is not (Detector.Application or Detector.Services));

    internal static async Task AssertFoundAsync(Func<SeededFault, bool> includes, string folder = "mutations")
    {
        string artifacts = Environment.GetEnvironmentVariable("CCR_ARTIFACTS") is { Length: > 0 } set
            ? set
            : Path.Combine(Checkout, "artifacts");
        CampaignOptions options = new(Path.Combine(artifacts, folder), null, 2_000, 300, 2, 1_800);
        Campaign campaign = new(Checkout, options with { Includes = includes });
        CampaignResult result = await Proof.OfAsync(campaign, CancellationToken.None);
        string[] missed = [.. result.Catches.Where(c => !c.Found).Select(c => $"{c.Fault.Name}: {c.By}")];
        Assert.True(missed is [], $"These faults were not found:\n{string.Join('\n', missed)}");
    }
}
