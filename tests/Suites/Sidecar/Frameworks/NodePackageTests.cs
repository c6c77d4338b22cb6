using Ccr.Sidecar.Tests.Support;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>How the npm package finds a program's drivers, and what it does for libraries that merge work.</summary>
[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class NodePackageTests(Servers servers, NodePackageTests.Programs programs)
    : SidecarTest(servers), IClassFixture<NodePackageTests.Programs>
{
    [Theory]
    [InlineData("required-first", "has written its row")]
    [InlineData("imported", "has written its row")]
    [InlineData("second-pg", "has written its row")]
    [InlineData("second-package", "has written its row")]
    [InlineData("bundled-pg", "Ccr cannot join this connection")]
    [InlineData("changed-pg", "no member 'newClient'")]
    [InlineData("postgres-later", "Ccr cannot join the driver postgres")]
    [InlineData("postgres-first", "Ccr cannot join this connection")]
    public async Task A_driver_joins_or_is_refused(string name, string words)
    {
        ProcessResult result = await (await CommandAsync("loading.mjs", Id, name)).RunAsync(expected: 1);

        Assert.Contains(words, result.Error, StringComparison.Ordinal);
        Assert.Empty(await IdsAsync("orders", Id));
    }

    /// <summary>Without the option, Node.js has loaded Prisma before the package runs.</summary>
    [Theory]
    [InlineData]
    [InlineData("--import=ccr-client")]
    public async Task Prisma_does_not_merge_the_queries_of_different_transactions(params string[] options)
    {
        await (await CommandAsync([.. options, "prisma-batch.mjs", Id])).RunAsync();

        Assert.Equal([Id], await IdsAsync("orders", Id));
    }

    [Fact]
    public async Task A_job_of_pg_boss_commits_with_its_transaction()
    {
        await (await CommandAsync("boss.mjs", Id)).RunAsync();

        Assert.Equal([$"{Id}-1", $"{Id}-1-job-1", $"{Id}-3", $"{Id}-3-job-1"], await IdsAsync("orders", Id));
    }

    [Fact]
    public async Task TypeScript_accepts_the_declarations() => await (await CommandAsync(
        "node_modules/.bin/tsc", "--noEmit", "--strict", "--module", "nodenext", "--types", "node", "types.ts"))
        .RunAsync();

    private async Task<TestCommand> CommandAsync(params string[] words) =>
        (await programs.FolderAsync()).Command(Shop, ["node", .. words]);

    /// <summary>The programs of apps/node. Their packages are installed for the first test that runs.</summary>
    public sealed class Programs : IDisposable
    {
        private readonly ClientFolder _folder = new("tests/Suites/Sidecar/Frameworks/apps/node");
        private Task<ClientFolder>? _installed;

        public Task<ClientFolder> FolderAsync() => _installed ??= InstallAsync();

        public void Dispose() => _folder.Dispose();

        private async Task<ClientFolder> InstallAsync()
        {
            await NodePackage.InstallWithLibrariesAsync(_folder);
            await NodePackage.GeneratePrismaClientAsync(_folder);
            return _folder;
        }
    }
}
