using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>A node's folder that was moved, copied or restored while a branch was prepared.</summary>
public sealed class MovedFolderTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-moved-").FullName;

    private string Old => Path.Combine(_folder, "old");

    private string New => Path.Combine(_folder, "new");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <param name="originalStays">A copy: the old folder is there as well.</param>
    /// <param name="older">The state is of a version that did not write down where it was itself.</param>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task What_was_promised_moves_with_the_folder(bool originalStays, bool older)
    {
        AtomicActionId action = await PrepareAsync(Old, ("a", "old a"), ("made", null));
        Move(originalStays, older);
        using FileStore store = await OpenAsync(New);
        Assert.Equal(BranchAnswer.Committed, store.Commit(action, Workbench.Branch(), Workbench.Manager));
        Assert.Equal(("new a", "new made"), (Read(New, "a"), Read(New, "made")));
        Assert.Equal(originalStays ? "old a" : null, originalStays ? Read(Old, "a") : null);
    }

    [Fact]
    public async Task A_root_that_is_another_one_is_refused_until_a_link_says_that_it_is_the_same()
    {
        AtomicActionId action = await PrepareAsync(Old, ("a", "old a"), ("b", "old b"));
        Move(originalStays: false, older: true);
        File.WriteAllText(Path.Combine(New, "root", "a"), "changed on the way");

        IOException refused = await Assert.ThrowsAsync<IOException>(() => OpenAsync(New));
        Assert.Contains($"'a' is not what it was: start the Server with that root", refused.Message);
        string[] advice = refused.Message.Split("ln -s ")[1].Split('\'');
        Directory.CreateDirectory(Old);
        File.CreateSymbolicLink(advice[3], advice[1]);

        using FileStore store = await OpenAsync(New);
        BranchAnswer answer = store.Commit(action, Workbench.Branch(), Workbench.Manager);
        Assert.Contains("'a' was changed by another program", answer.Text);
        Assert.Equal(("changed on the way", "new b"), (Read(New, "a"), Read(New, "b")));
    }

    [Fact]
    public async Task Where_only_new_files_are_promised_another_root_is_refused()
    {
        await PrepareAsync(Old, ("made", null));
        string other = Directory.CreateDirectory(Path.Combine(_folder, "other")).FullName;

        IOException refused = await Assert.ThrowsAsync<IOException>(() => FileStore.OpenAsync(
            new FileStoreOptions { Root = other, StateFolder = Path.Combine(Old, "state") }));
        Assert.Contains("start the Server with that root", refused.Message);
        using FileStore store = await OpenAsync(Old);
        Assert.Single(store.Found());
    }

    private static string Read(string folder, string path) => File.ReadAllText(Path.Combine(folder, "root", path));

    private static Task<FileStore> OpenAsync(string folder) => FileStore.OpenAsync(new FileStoreOptions
    {
        Root = Path.Combine(folder, "root"),
        StateFolder = Path.Combine(folder, "state"),
    });

    /// <summary>Promises "new PATH" for each file.</summary>
    private static async Task<AtomicActionId> PrepareAsync(string folder, params (string Path, string? Content)[] files)
    {
        Directory.CreateDirectory(Path.Combine(folder, "root"));
        foreach ((string path, string? content) in files.Where(file => file.Content is not null))
        {
            File.WriteAllText(Path.Combine(folder, "root", path), content);
        }

        using FileStore store = await OpenAsync(folder);
        AtomicActionId action = CrashScenario.Action;
        store.Begin(action, Workbench.Branch());
        foreach ((string path, _) in files)
        {
            byte[] content = System.Text.Encoding.UTF8.GetBytes("new " + path);
            await store.ServeAsync(Workbench.Request(store, action, path, new ReplaceFile(content)));
        }

        Assert.Equal(AnswerKind.Ready, store.Prepare(action, Workbench.Branch(), Workbench.Manager).Kind);
        return action;
    }

    private void Move(bool originalStays, bool older)
    {
        foreach (string part in new[] { "root", "state", "state/journal" })
        {
            Directory.CreateDirectory(Path.Combine(New, part));
            foreach (string file in Directory.GetFiles(Path.Combine(Old, part)))
            {
                File.Copy(file, Path.Combine(New, part, Path.GetFileName(file)));
            }
        }

        if (older)
        {
            string incarnation = Path.Combine(New, "state", "incarnation");
            File.WriteAllLines(incarnation, File.ReadLines(incarnation).Take(2).ToArray());
        }

        if (!originalStays)
        {
            Directory.Delete(Old, recursive: true);
        }
    }
}
