namespace Ccr.Packaging.Tests;

/// <summary>The lint compares the code with the lists of shipped members, so no list may shrink.</summary>
public sealed class ShippedApiTests
{
    [Fact]
    public void Nothing_that_was_released_is_gone()
    {
        const int MembersOfRelease = 6935;
        string source = Path.Combine(ThisBuild.RepositoryRoot, "src");
        string[] Listed(string name) =>
            [.. Directory.GetFiles(source, name, SearchOption.AllDirectories).SelectMany(File.ReadLines)];
        Assert.InRange(Listed("PublicAPI.Shipped.txt").Count(l => !l.StartsWith('#')), MembersOfRelease, int.MaxValue);
        Assert.DoesNotContain(Listed("PublicAPI.*.txt"), l => l.StartsWith("*REMOVED*", StringComparison.Ordinal));
    }
}
