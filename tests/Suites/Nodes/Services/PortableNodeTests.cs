namespace Ccr.Services.Tests;

/// <summary>The programs of a node on a system that is neither Linux nor Windows.</summary>
public sealed class PortableNodeTests
{
    [Theory]
    [InlineData("Ccr.Node", "ccr-node")]
    [InlineData("Ccr.Services.Manager", "ccr-manager")]
    [InlineData("Ccr.Services.Location", "ccr-location")]
    [InlineData("Ccr.Services.Files", "ccr-files")]
    public async Task It_names_the_systems_that_it_needs_and_creates_nothing(string project, string program)
    {
        string data = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());

        ProcessResult refused = await new TestCommand(
            "dotnet", ThisBuild.OutputOf(project, $"{program}.dll"), "--node", "tokyo", "--data", data)
        {
            Environment = { ["CCR_TEST_PORTABLE"] = "1" },
            Limit = Wait.Limit,
        }.RunAsync(expected: 2);

        Assert.EndsWith(
            ": A node needs Linux or Windows: on this system, run it in a Linux container, or embed Ccr in the "
            + "application.\n",
            refused.Error);
        Assert.False(Path.Exists(data));
    }
}
