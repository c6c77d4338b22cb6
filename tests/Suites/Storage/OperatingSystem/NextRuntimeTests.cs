namespace Ccr.Os.Tests;

/// <summary>Repeats the tests of files and of the log on .NET 11.</summary>
public sealed class NextRuntimeTests
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("Os.Tests.FolderTests")]
    [InlineData("Files.Tests.BranchTests")]
    [InlineData("Files.Tests.DamageTests")]
    [InlineData("Files.Tests.PathTests")]
    [InlineData("AtomicActionLog.Tests.OpenAndAppendTests")]
    public async Task These_tests_pass(string name)
    {
        TestCommand tests = new([.. await NextRuntime.CommandAsync(), GetType().Assembly.Location, name]);
        Assert.EndsWith(" passed, 0 failed\n", (await tests.RunAsync()).Output);
    }

    [Theory]
    [Trait("Category", "Long")]
    [Needs("root")]
    [InlineData("Ccr.Resources.Files.Tests.")]
    [InlineData("Ccr.AtomicActionLog.Tests.")]
    public Task All_tests_of_a_namespace_pass(string name) => These_tests_pass(name);
}
