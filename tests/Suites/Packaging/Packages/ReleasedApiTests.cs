namespace Ccr.Packages;

/// <summary>The libraries offer all that the releases did.</summary>
public sealed class ReleasedApiTests
{
    /// <summary>Each release has all that the one before it had, so only the soak repeats the earlier ones.</summary>
    public static TheoryData<string> Releases => Checkout.IsSoak
        ? ["3e8b2c7", "2f236be", ReleaseBuild.Third, ReleaseBuild.Fourth, ReleaseBuild.Fifth, ReleaseBuild.Last]
        : [ReleaseBuild.Last];

    /// <summary>The SDK also finds what no list shows, such as a lost base class.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Releases))]
    public async Task The_packages_are_compatible_with_those_of_a_release(string commit)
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
