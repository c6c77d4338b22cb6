namespace Ccr.Ccrctl.Tests;

/// <summary>The programs under their own names, as they are installed.</summary>
[Trait("Category", "Integration")]
public sealed class InstalledToolTests
{
    [Fact]
    public async Task The_node_names_itself_in_an_error()
    {
        TestCommand node = new(ThisBuild.OutputOf("Ccr.Node", "ccr-node"), "--wrong");
        node.Environment["CCR_INVOKED_AS"] = "";
        Assert.Matches("^ccr-node: .* See ccr-node --help", (await node.RunAsync(expected: null)).Error);
    }

    [Theory]
    [InlineData("encode")]
    [InlineData("decode")]
    public async Task A_file_that_does_not_fit_into_memory_is_named(string command)
    {
        DirectoryInfo folder = TestFolder.Create();
        string large = Path.Combine(folder.FullName, "large");
        using (FileStream file = File.Create(large))
        {
            file.SetLength(200_000_000);
        }

        TestCommand ccrctl = new(ThisBuild.OutputOf("Ccr.Ccrctl", "ccrctl"), command, "--file", large);
        ccrctl.Environment["DOTNET_GCHeapHardLimit"] = "0x8000000";
        Assert.Contains($"'{large}' is too large", (await ccrctl.RunAsync(ExitCodes.Usage)).Error);
        folder.Delete(recursive: true);
    }
}
