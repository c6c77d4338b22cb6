using Ccr.Resources.Files;

namespace Ccr.Services.Tests;

/// <summary>tokyo runs this source, and its peer osaka runs the last release.</summary>
[Needs("git")]
[Needs("Linux")]
[Trait("Category", "Long")]
public sealed class MixedNodesTests : IDisposable
{
    private static readonly string[] Servers = ["tokyo.files", "osaka.files"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-mixed-");
    private readonly List<TestProcess> _nodes = [];

    [Fact]
    public async Task They_commit_together_and_each_ccrctl_works_with_both()
    {
        string released = await ReleaseBuild.ProgramsOfAsync(ReleaseBuild.Last);
        string osaka = await StartAsync($"{released}/Ccr.Node/release", "osaka");
        await StartAsync(AppContext.BaseDirectory, "tokyo", $"--peer=osaka={osaka}");
        string[] ccrctls = [AppContext.BaseDirectory, $"{released}/Ccr.Ccrctl/release"], nodes = ["tokyo", "osaka"];
        await using CcrFiles files = new();

        foreach (string root in nodes)
        {
            await using CcrClient client = await CcrClient.ConnectAsync(LayoutOf(root).ManagerSocket);
            await Wait.UntilAsync(
                () => CcrRetry.RunAsync(client, Servers, (action, _) => WriteAsync(files, action, root)),
                result => result.Outcome.IsCommitted);

            await using AtomicAction open = await client.TransOpenAsync(Servers);
            await WriteAsync(files, open, "never");
            foreach ((string ccrctl, string node) in ccrctls.SelectMany(_ => nodes, (one, node) => (one, node)))
            {
                string shown = await CcrctlAsync(ccrctl, node, 0, "show", $"{open.Id}");
                Assert.All(Servers, one => Assert.Contains($"{one}:stock, exclusive", shown, StringComparison.Ordinal));
            }

            await CcrctlAsync(AppContext.BaseDirectory, nodes.Single(one => one != root), 0, "rollback", $"{open.Id}");

            Assert.Contains("The operator", (await open.TransCloseAsync()).Refusal?.Text, StringComparison.Ordinal);
            Assert.Equal([root, root], [StockAt("tokyo"), StockAt("osaka")]);
        }

        await CcrctlAsync(AppContext.BaseDirectory, "tokyo", 0, "check", "--all");
        await CcrctlAsync(AppContext.BaseDirectory, "osaka", 0, "check", "--all");
    }

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _folder.Delete(recursive: true);
    }

    private static async Task WriteAsync(CcrFiles files, AtomicAction action, string text)
    {
        foreach (string server in Servers)
        {
            await files.ReplaceTextAsync(action, server, "stock", text);
        }
    }

    private NodeLayout LayoutOf(string node) => new(Path.Combine(_folder.FullName, node));

    private string StockAt(string node) => File.ReadAllText(Path.Combine(LayoutOf(node).FilesDirectory, "stock"));

    /// <summary>Returns the manager's address.</summary>
    private async Task<string> StartAsync(string programs, string node, params string[] more)
    {
        TestProcess process = new TestCommand(
        [
            "dotnet", Path.Combine(programs, "ccr-node.dll"), "up", "--node", node, "--data", LayoutOf(node).Root,
            "--listen", "127.0.0.1:0", .. more,
        ]).Start();
        _nodes.Add(process);
        return (await process.PrintsAsync("CCR Manager")).Split(' ')[^1];
    }

    private async Task<string> CcrctlAsync(string programs, string node, int code, params string[] words)
    {
        ProcessResult result = await new TestCommand(
            ["dotnet", Path.Combine(programs, "ccrctl.dll"), "--data", LayoutOf(node).Root, .. words]).RunAsync(code);
        return result.Text;
    }
}
