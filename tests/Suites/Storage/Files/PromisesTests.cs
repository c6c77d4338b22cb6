using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>An operator's command on the state directory of a stopped node.</summary>
public sealed class PromisesTests : IDisposable
{
    private const int Nobody = 65_534;
    private readonly NodeLayout _layout = new(Directory.CreateTempSubdirectory("ccr-promises-").FullName);
    private readonly List<string> _warnings = [];

    public void Dispose() => Directory.Delete(_layout.Root, recursive: true);

    [Fact]
    [Needs("root")]
    public async Task What_root_writes_belongs_to_the_user_of_the_node()
    {
        await PrepareAsync();
        new TestCommand("chown", "-R", $"{Nobody}", _layout.Root).Run();

        using (FilePromises promises =
            await FilePromises.OpenAsync(_layout, new DelegateLogger(_warnings.Add), default))
        {
            Assert.Single(promises.All);
        }

        Assert.All(
            Directory.GetFileSystemEntries(_layout.FilesStateDirectory, "*", SearchOption.AllDirectories),
            path => Assert.Equal(Nobody, FileOwner.Of(path).User));
    }

    [Fact]
    public async Task A_commit_that_meets_damage_is_not_reported_as_done()
    {
        await PrepareAsync();
        File.WriteAllText(Path.Combine(_layout.FilesDirectory, "a"), "intruder");
        using FilePromises promises =
            await FilePromises.OpenAsync(_layout, new DelegateLogger(_warnings.Add), default);

        IOException failure =
            await Assert.ThrowsAsync<IOException>(() => promises.EndAsync(CrashScenario.Action, commits: true));

        Assert.Contains("'a' was changed", failure.Message);
    }

    [Fact]
    public async Task A_lost_journal_is_reported_beside_the_empty_list()
    {
        await PrepareAsync();
        Directory.Delete(Path.Combine(_layout.FilesStateDirectory, "journal"), recursive: true);

        using FilePromises promises =
            await FilePromises.OpenAsync(_layout, new DelegateLogger(_warnings.Add), default);

        Assert.Empty(promises.All);
        Assert.Contains("is missing", _warnings[0]);
    }

    private async Task PrepareAsync()
    {
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(_layout.FilesDirectory).FullName, "a"), "old");
        using FileStore store = await FileStore.OpenAsync(
            new FileStoreOptions { Root = _layout.FilesDirectory, StateFolder = _layout.FilesStateDirectory });
        store.Begin(CrashScenario.Action, Workbench.Branch());
        await store.ServeAsync(Workbench.Request(store, CrashScenario.Action, "a", new ReplaceFile(new byte[1])));
        Assert.Equal(BranchAnswer.Ready, store.Prepare(CrashScenario.Action, Workbench.Branch(), Workbench.Manager));
    }
}
