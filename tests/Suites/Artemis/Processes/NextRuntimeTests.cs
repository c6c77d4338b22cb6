namespace Ccr.Artemis.Processes;

/// <summary>Repeats the tests that save and restore files on .NET 11.</summary>
[Trait("Category", "Long")]
[Needs("checkpoints")]
public sealed class NextRuntimeTests
{
    [Theory]
    [Needs("root")]
    [InlineData("Artemis.Tests.File")]
    [InlineData("Artemis.Tests.LargeFileTests")]
    [InlineData("Artemis.Tests.SparseFileTests")]
    [InlineData("Processes.SelfContainedTests")]
    public async Task These_tests_pass(string name)
    {
        TestCommand tests = new([.. await NextRuntime.CommandAsync(), GetType().Assembly.Location, name]);
        Assert.EndsWith(" passed, 0 failed\n", (await tests.RunAsync()).Output);
    }
}
