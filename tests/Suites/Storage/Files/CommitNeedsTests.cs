using System.Runtime.Versioning;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Ccr.TestSupport;

namespace Ccr.Resources.Files.Tests;

/// <summary>Whatever Commit needs is there, or is refused before Ready.</summary>
[SupportedOSPlatform("linux")]
public sealed class CommitNeedsTests
{
    private const UnixFileMode ForAll = (UnixFileMode)0x1FF; // 0777
    private const UnixFileMode NobodyWrites = (UnixFileMode)0x16D; // 0555

    [Fact]
    public async Task A_file_is_created_where_the_file_system_knows_no_rename_that_replaces_nothing()
    {
        using Workbench bench = await new Workbench { CanRename = false }.OpenAsync();
        AtomicActionId first = bench.Begin(), late = bench.Begin();
        await bench.Replace(first, "new/made", "ours");
        await bench.Replace(late, "late", "ours");
        Assert.Equal(AnswerKind.Ready, bench.Prepare(first).Kind);
        Assert.Equal(AnswerKind.Ready, bench.Prepare(late).Kind);
        bench.Fault = point => bench["late"] = point == FaultPoint.BeforeApply ? "theirs" : bench["late"];

        Assert.Equal(BranchAnswer.Committed, bench.Commit(first));
        Assert.Equal(DoneOutcome.Mix, bench.Commit(late).Outcome);
        Assert.Equal(("ours", "theirs"), (bench["new/made"], bench["late"]));
        Assert.Equal(["late", "new/made"], CrashScenario.Files(bench.Root).Keys.Order());
    }

    /// <summary>With bindfs, which passes no flags of a rename on, as NFS does not either.</summary>
    [Fact]
    public async Task A_branch_is_committed_on_a_file_system_in_user_space()
    {
        string real = Directory.CreateTempSubdirectory("ccr-real-").FullName;
        string seen = Directory.CreateTempSubdirectory("ccr-seen-").FullName;
        bool isMounted = Run("bindfs", real, seen);
        try
        {
            using Workbench bench = new(seen) { ["a"] = "old", ["b"] = "old" };
            await bench.OpenAsync();
            AtomicActionId action = bench.Begin();
            await bench.Replace(action, "new/made", "created");
            await bench.Do(action, "a", new AppendFile(" and new"u8.ToArray()));
            await bench.Do(action, "b", new DeleteFile());

            Assert.Equal(AnswerKind.Ready, bench.Prepare(action).Kind);
            Assert.Equal(BranchAnswer.Committed, bench.Commit(action));
            Assert.Equal(("created", "old and new", false), (bench["new/made"], bench["a"], bench.Has("b")));
        }
        finally
        {
            Assert.True(!isMounted || Run("umount", seen) || Run("fusermount", "-u", seen));
            Directory.Delete(seen, recursive: true);
            Directory.Delete(real, recursive: true);
        }
    }

    [Fact]
    public async Task What_this_user_may_not_do_in_a_folder_is_refused_before_ready()
    {
        using Workbench bench = new();
        string shut = Directory.CreateDirectory(Path.Combine(bench.Root, "shut")).FullName;
        File.WriteAllText(Path.Combine(shut, "a"), "old");
        await OpenAsAnotherUserAsync(bench);
        File.SetUnixFileMode(shut, NobodyWrites);
        foreach ((string path, FileOperation operation) in new (string, FileOperation)[]
        {
            ("shut/a", new DeleteFile()), ("shut/b", new ReplaceFile("x"u8.ToArray())),
            ("shut/new/c", new ReplaceFile("x"u8.ToArray())),
        })
        {
            AtomicActionId action = bench.Begin();
            await bench.Do(action, path, operation);
            BranchAnswer vote = bench.Prepare(action);
            Assert.Equal((AnswerKind.Refused, RefusalCode.Resource), (vote.Kind, vote.Refusal?.Code));
        }

        File.SetUnixFileMode(shut, ForAll);
        Assert.Equal(["shut/a"], CrashScenario.Files(bench.Root).Keys);
    }

    /// <summary>Everybody may write the file, and only its owner may remove it.</summary>
    [Fact]
    [Needs(Prerequisites.Root)]
    public async Task A_file_of_somebody_else_in_a_sticky_folder_is_not_promised_to_go()
    {
        using Workbench bench = new() { ["a"] = "old" };
        await OpenAsAnotherUserAsync(bench);
        File.SetUnixFileMode(bench.Root, ForAll | UnixFileMode.StickyBit);
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "a", new DeleteFile());

        AnswerKind vote = bench.Prepare(action).Kind;
        Assert.Equal(AnswerKind.Refused, vote);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Folders_made_for_a_new_file_go_with_a_rollback_and_others_stay(bool restarted)
    {
        using Workbench bench = await new Workbench().OpenAsync();
        Directory.CreateDirectory(Path.Combine(bench.Root, "there"));
        AtomicActionId action = bench.Begin(), other = bench.Begin();
        await bench.Replace(action, "there/made/too/x", "1");
        await bench.Replace(action, "shared/x", "1");
        await bench.Replace(other, "shared/y", "2");
        Assert.Equal(AnswerKind.Ready, bench.Prepare(action).Kind);
        Assert.Equal(AnswerKind.Ready, bench.Prepare(other).Kind);
        if (restarted)
        {
            await bench.ReopenAsync();
        }

        Assert.Equal(BranchAnswer.RolledBack, bench.Rollback(action));
        Assert.Equal(BranchAnswer.Committed, bench.Commit(other));
        Assert.Equal("2", bench["shared/y"]);
        Assert.Equal(["shared", "there"], Directory.GetDirectories(bench.Root, "*", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(bench.Root, path)).Order());
    }

    /// <summary>The store's threads inherit the user of the thread that starts them.</summary>
    private static async Task OpenAsAnotherUserAsync(Workbench bench)
    {
        (await new Workbench().OpenAsync()).Dispose(); // loads assemblies that the other user may be unable to read
        File.SetUnixFileMode(Path.GetDirectoryName(bench.State)!, ForAll);
        await AnotherUser.Do(() => bench.OpenAsync());
    }

    private static bool Run(string program, params string[] args)
    {
        try
        {
            return new TestCommand([program, .. args]).Run(expected: null).ExitCode == 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    }
}
