namespace Ccr.Clustering.Tests;

/// <summary>Nodes of the last release and of this source in one cluster.</summary>
[Needs("git")]
[Trait("Category", "Long")]
public sealed class MixedReleaseTests(ITestOutputHelper output) : NodeTest(output)
{
    [Theory]
    [InlineData("tokyo")]
    [InlineData("osaka")]
    public async Task Each_finishes_the_commit_of_the_other_and_gives_the_name_back(string released)
    {
        Programs[released] = $"{await ReleaseBuild.ProgramsOfAsync(ReleaseBuild.Last)}/Ccr.Node/release/ccr-node.dll";
        await NewEtcd().StartAsync();
        ServiceProcess tokyo = Start("tokyo", AfterDecision);
        Start("osaka");
        await ShownAsync(@"(?s)osaka\.files\trunning.*tokyo\.files\trunning");

        await CrashAsync("tokyo", tokyo, ["tokyo.files", "osaka.files"]);

        await CommittedAtAsync("osaka");
        Start("tokyo");
        await CommittedAtAsync("tokyo");
    }
}
