namespace Ccr.Walkthroughs.Pages;

/// <summary>Every session in the pages of a first hour goes as it is shown there.</summary>
[Trait("Category", "Integration")]
public sealed class PageWalkTests : IDisposable
{
    private readonly DirectoryInfo _folder = TestFolder.Create();

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("docs/nodes/getting-started.md")]
    [InlineData("docs/artemis/getting-started.md")]
    public async Task A_page_goes_as_it_says(string page)
    {
        (string At, string Command, string[] Shown)[] steps = [.. PageSession.StepsOf(page)];
        Assert.NotEmpty(steps);
        if (steps.Any(step => step.Command.Contains(" artemis ", StringComparison.Ordinal)))
        {
            Prerequisites.Require(Prerequisites.Checkpoints, "python3");
        }

        using PageSession session = new(_folder);
        foreach ((string at, string command, string[] shown) in steps)
        {
            await session.RunAsync(at, command, shown);
        }
    }
}
