namespace Ccr.Style.Tests.NewFiles;

/// <summary>New C# files are plain. Older files keep their namespaces and their expressions.</summary>
public sealed class NewFileTests : IDisposable
{
    /// <summary>Release 0.7.0. A later release does not change which files are new.</summary>
    private const string LastWithoutRules = "045b0823";

    private static readonly string[] Projects =
        ["src/Common/Ccr.Common.csproj", "samples/Shop/Shop.csproj", "samples/Shop/Web/Shop.Site.csproj"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-new-files-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task New_files_have_the_namespace_of_their_folder_and_hide_no_if()
    {
        HashSet<string> added = [.. await AddedSinceAsync(LastWithoutRules, Repository.Root)];
        string[] projects =
            [.. Repository.Files.Select(file => file.Path).Where(path => Path.GetExtension(path) == ".csproj")];

        Finding.None(Repository.CSharp.Where(file => added.Contains(file.Path))
            .SelectMany(file => NewFileRules.WrongNamespaces(file, projects).Concat(NewFileRules.HiddenIfs(file))));
    }

    [Fact]
    public async Task Added_and_untracked_files_are_new_and_changed_or_moved_ones_are_not()
    {
        const string Script = """
            commit() { git add . && git -c user.name=test -c user.email=test@example.org commit -qm "$1"; }
            git init -q && seq 100 >Changed.cs && seq 101 200 >Old.cs && commit first && git tag first
            mkdir Other && git mv Old.cs Other/Renamed.cs && echo 0 | tee -a Changed.cs Other/Renamed.cs
            echo 1 >Committed.cs && commit second
            echo 2 >Staged.cs && git add Staged.cs && echo 3 >Untracked.cs
            """;
        await new TestCommand("sh", "-ec", Script) { Directory = _folder.FullName }.RunAsync();

        Assert.Equal(["Committed.cs", "Staged.cs", "Untracked.cs"], await AddedSinceAsync("first", _folder.FullName));
    }

    [Theory]
    [InlineData("src/Common/Time/Poll.cs", "namespace Ccr.Common.Time; class Poll { class Inner; }")]
    [InlineData("src/Common/Poll.cs", "namespace Ccr { namespace Common { class Poll; } }")]
    [InlineData("samples/Shop/Web/Pages/Cart.cs", "namespace Shop.Site.Pages; record Cart;")]
    [InlineData("samples/Shop/Program.cs", "System.Console.WriteLine(); record Sale;")]
    [InlineData("src/Common/Usings.cs", "global using System;")]
    [InlineData("deploy/app.cs", "class App;")]
    public void A_right_namespace_passes(string path, string text) =>
        Assert.Empty(NewFileRules.WrongNamespaces(new(path, text), Projects));

    [Theory]
    [InlineData("namespace Ccr.Client; class Poll;")]
    [InlineData("namespace Ccr.Common; delegate void Poll();")]
    [InlineData("namespace Ccr.Common; union Poll(int, string);")]
    [InlineData("namespace Ccr.Common.Time { class Poll; } namespace Other { enum Kind { } }")]
    [InlineData("class Poll;")]
    public void A_wrong_namespace_is_found(string text) => Assert.Equal(
        ["src/Common/Time/Poll.cs:1: a new file in this folder has the namespace Ccr.Common.Time"],
        NewFileRules.WrongNamespaces(new("src/Common/Time/Poll.cs", text), Projects));

    [Theory]
    [InlineData("_ = mayWork ? turn.Release() : 0;")]
    [InlineData("_ = isOpen\n    && done.TrySetResult();")]
    [InlineData("_ = (isOpen || Close());")]
    [InlineData("_ = name ?? throw new ArgumentException();")]
    [InlineData("all.ForEach(one => _ = one.IsOpen && one.Close());")]
    [InlineData("await (isOpen ? CloseAsync() : Task.CompletedTask);")]
    [InlineData("await (isOpen ? ValueTask.CompletedTask : OpenAsync());")]
    [InlineData("await (a ? OneAsync()\n    : b ? OtherAsync()\n    : Task.CompletedTask);")]
    [InlineData("await (host?.StopAsync()\n    ?? Task.CompletedTask).WaitAsync(limit).ConfigureAwait(false);")]
    [InlineData("await (host?.DisposeAsync() ?? default);")]
    public void A_hidden_if_is_found(string statement) => Assert.Equal(
        ["Program.cs:2: this expression hides an if; write the statement"],
        NewFileRules.HiddenIfs(new("Program.cs", $"Begin();\n{statement}")));

    [Theory]
    [InlineData("if (mayWork) { turn.Release(); }")]
    [InlineData("_ = SendAsync(isLast ? 1 : 0, a && b);")]
    [InlineData("int count = isOpen ? 1 : 0;")]
    [InlineData("int count = await (isNew ? InsertAsync() : UpdateAsync());")]
    [InlineData("await RunAsync(() => Task.CompletedTask);")]
    [InlineData("string text = \"_ = a && b;\"; // _ = a ? b : c;")]
    public void A_plain_statement_passes(string statement) =>
        Assert.Empty(NewFileRules.HiddenIfs(new("Program.cs", statement)));

    /// <summary>Git takes a file for moved while at least half of it is the same, once the move is staged.</summary>
    private static async Task<string[]> AddedSinceAsync(string commit, string root)
    {
        const string Script = """
            git cat-file -e "$1^{commit}" || exit 99
            git diff --name-only --diff-filter=A --find-renames -l0 "$1" -- '*.cs'
            git ls-files --others --exclude-standard '*.cs'
            """;
        ProcessResult git =
            await new TestCommand("sh", "-ec", Script, "sh", commit) { Directory = root }.RunAsync(expected: null);
        if (git.ExitCode == 99)
        {
            throw new MissingPrerequisiteException($"commit {commit} in the git history", "git fetch --unshallow");
        }

        Assert.True(git.ExitCode == 0, git.Error);
        return git.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
