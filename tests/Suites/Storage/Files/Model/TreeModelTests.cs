using Ccr.TestSupport;

namespace Ccr.Resources.Files.Tests.Model;

/// <summary>Every answer of the file Server, and its disk after every order, are those of a plain model.</summary>
public sealed class TreeModelTests
{
    private const int Runs = 30;
    private const int Steps = 150;

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Random_calls_with_limits_errors_and_kills_match_a_plain_directory_tree()
    {
        Dictionary<string, int> seen = [];
        Random seeds = TestSeed.Random(1);
        for (int i = 0; i < Runs; i++)
        {
            using ModelRun run = new(seeds.Next(), seen);
            await run.RunAsync(Steps);
        }

        string[] wanted =
        [
            "served", "later part", "Limit", "NotPermitted", "Resource", "memory full", "wait for a file",
            "wait for a name", "timeout", "vote within a call", "rollback", "kill in prepare", "kill in commit",
            "kill in one phase", "error in prepare", "error in commit", "error in one phase",
        ];
        Assert.Empty(wanted.Except(seen.Keys));
    }
}
