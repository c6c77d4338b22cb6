namespace Ccr.Packages.Machines;

/// <summary>Each way to install a node in the manual gets a new machine.</summary>
[Trait("Category", "Long")]
public sealed class InstallationTests
{
    private const string Native = "./ccr native";

    /// <summary>The blocks before the one that compiles native code install from packages.</summary>
    private static int FirstFromSource =>
        Manual.Fences(Manual.Deploy).ToList().FindIndex(block => block.Contains(Native, StringComparison.Ordinal));

    [Fact]
    public async Task Each_package_gives_a_node_that_commits()
    {
        Queue<string> blocks = new(Manual.Fences(Manual.Deploy).Take(FirstFromSource));
        Assert.NotEmpty(blocks);
        while (blocks.Count > 0)
        {
            await using ThrowawayMachine machine = await OperatorPageTests.BootAsync();
            do
            {
                await AssertCommitsAfterAsync(machine, blocks.Dequeue());
            }
            while (blocks.TryPeek(out string? next) && !next.Split('\n').Any(InstallsPrograms));
        }
    }

    private static bool InstallsPrograms(string line) => line.StartsWith("apt-get install", StringComparison.Ordinal)
        || line.StartsWith("tar ", StringComparison.Ordinal);

    private static async Task AssertCommitsAfterAsync(ThrowawayMachine machine, string block)
    {
        await machine.RunAsync(block);
        await machine.CommitAsync("alice write 1");
        await machine.RunAsync("systemctl restart ccr-manager ccr-location ccr-files");
        Assert.Contains("1 -> 2", await machine.CommitAsync("alice add 1"), StringComparison.Ordinal);
    }

    /// <summary>It is a class of its own, because it takes a whole slice.</summary>
    [Trait("Category", "Long")]
    public sealed class FromSource
    {
        [Fact]
        public async Task Native_code_and_a_published_manager_give_a_node_that_commits()
        {
            // The machine has no network, so what its builds need has to be in NuGet's cache.
            await Checkout.Shell.RunAsync($"""
                CCR_ARTIFACTS='{Checkout.Artifacts}/pack/tested/restored' dotnet restore src/Tools/Manager \
                  -r linux-x64 -p:PublishReadyToRun=true -p:PublishAot=true
                """);
            await using ThrowawayMachine machine = await ThrowawayMachine.BootAsync();
            Assert.InRange(FirstFromSource, 0, int.MaxValue);
            foreach (string block in Manual.Fences(Manual.Deploy).Skip(FirstFromSource))
            {
                await AssertCommitsAfterAsync(machine, block);
            }
        }
    }
}
