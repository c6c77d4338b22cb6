namespace Ccr.Packages;

/// <summary>The libraries offer all that the releases did.</summary>
[Trait("Category", "Long")]
public sealed class ReleasedApiTests
{
    /// <summary>
    /// Every build holds the code against the lists, so the cheap form sees that none has shrunk. The soak builds the
    /// releases themselves, and lets the SDK compare the packages.
    /// </summary>
    [Fact]
    public async Task Nothing_that_was_released_is_gone()
    {
        const int MembersOfRelease = 6721;
        string source = Path.Combine(Checkout.Root, "src");
        string[] Listed(string name) =>
            [.. Directory.GetFiles(source, name, SearchOption.AllDirectories).SelectMany(File.ReadLines)];
        Assert.InRange(Listed("PublicAPI.Shipped.txt").Count(l => !l.StartsWith('#')), MembersOfRelease, int.MaxValue);
        Assert.DoesNotContain(Listed("PublicAPI.*.txt"), l => l.StartsWith("*REMOVED*", StringComparison.Ordinal));
        if (Checkout.IsSoak)
        {
            await CompareWithReleaseAsync("3e8b2c7");
            await CompareWithReleaseAsync("2f236be");
            await CompareWithReleaseAsync("53056bd");
        }
    }

    private static async Task CompareWithReleaseAsync(string commit)
    {
        using Newcomer user = new();
        await user.In("release").RunAsync($"""
            git -C '{Checkout.Root}' archive {commit} | tar -x
            dotnet new sln -n libraries
            grep -rl '<IsPackable>true' src | xargs grep -L '<PackAsTool>' | xargs dotnet sln libraries.slnx add
            dotnet pack libraries.slnx -v q -o ~/released -p:RunAnalyzers=false
            cd
            git clone -q 'file://{Checkout.Root}' ccr
            {Checkout.CarryChangesTo("ccr")}
            CCR_RELEASED=~/released ccr/ccr pack today nuget
            """);

        (int code, string printed) = await user.In("ccr").TryAsync("""
            git ls-files 'src/Resources/Files/*.cs' | xargs sed -i 's/ReplaceTextAsync/PutTextAsync/'
            CCR_RELEASED=~/released ./ccr pack ~/broken src/Resources/Files
            """);
        Assert.NotEqual(0, code);
        Assert.Matches("CP0002.*ReplaceTextAsync", printed);
    }
}
