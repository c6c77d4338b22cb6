using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Ccr.Storage.Tests.Files.Support;

namespace Ccr.Storage.Tests.Files;

/// <summary>Recovery writes again, and takes no content for its own that its commit cannot have written.</summary>
public sealed class RedoTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_after_a_failed_flush_is_on_the_disk_after_a_reboot(bool isOnePhase)
    {
        CachedDisk disk = new();
        using Workbench bench = new() { Writer = disk };
        disk.Put(bench, "book", "first");
        AtomicActionId action = (await bench.OpenAsync()).Begin();
        await bench.Do(action, "book", new AppendFile(" sale"u8.ToArray()));
        Assert.True(isOnePhase || bench.Prepare(action) == BranchAnswer.Ready);
        disk.FailsOnce = true;
        Assert.Equal(BranchAnswer.Silent, isOnePhase ? bench.CommitOnePhase(action) : bench.Commit(action));

        await bench.ReopenAsync();

        Assert.Equal(BranchAnswer.Committed, isOnePhase ? bench.CommitOnePhase(action) : bench.Commit(action));
        bench.Store.Dispose();
        disk.Reboot(bench, new Random(1));
        Assert.Equal("first sale", bench["book"]);
    }

    [Fact]
    public async Task A_large_decision_that_was_not_flushed_is_not_applied()
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", new string('n', 100_000));
        bench.KillAt(point => point == FaultPoint.ImageWritten, () => bench.CommitOnePhase(action));

        await bench.OpenAsync();

        Assert.Equal("old", bench["a"]);
        Assert.Empty(bench.Store.Found());
        Assert.Empty(bench.StateFiles("image-"));
    }

    [Theory]
    [InlineData("write", "kill")]
    [InlineData("create", "kill")]
    [InlineData("delete", "kill")]
    [InlineData("write", "kill, start and reboot")]
    [InlineData("write", "stop, and a reboot after the change")]
    [InlineData("write", "power failure")]
    public async Task The_same_change_by_another_program_is_damage(string change, string end)
    {
        using Workbench bench = await new Workbench { ["visits"] = "100" }.OpenAsync();
        StateCopy flushed = new(bench);
        string path = change == "create" ? "new" : "visits";
        AtomicActionId action = bench.Begin();
        await bench.Do(action, path, change == "delete" ? new DeleteFile() : new ReplaceFile("101"u8.ToArray()));
        bench.Prepare(action);
        (end.StartsWith("stop", StringComparison.Ordinal) ? bench.Store.Dispose : (Action)bench.Kill)();
        if (end == "kill, start and reboot")
        {
            (await bench.OpenAsync()).Kill();
        }
        else if (end == "power failure")
        {
            flushed.PutNotesBack();
        }

        bench.Booted = end == "kill" ? bench.Booted : DateTimeOffset.UtcNow;
        bench[path] = "101";
        File.SetLastWriteTimeUtc(Path.Combine(bench.Root, path), DateTime.UtcNow.AddSeconds(end[0] == 'p' ? 9 : -9));
        if (change == "delete")
        {
            File.Delete(Path.Combine(bench.Root, path));
        }

        Assert.Equal(DoneOutcome.Mix, (await bench.OpenAsync()).Commit(action).Outcome);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_whose_note_a_power_failure_has_lost_is_completed(bool isOlderNoteOnDisk)
    {
        CachedDisk disk = new();
        using Workbench bench = new() { Writer = disk };
        disk.Put(bench, "a", "old");
        StateCopy flushed = new(await bench.OpenAsync());
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "new");
        bench.Prepare(action);
        flushed = isOlderNoteOnDisk ? new StateCopy(bench) : flushed;
        bench.KillAt(point => point == FaultPoint.FilesForced, () => bench.Commit(action));
        flushed.PutNotesBack();
        disk.Reboot(bench, new Random(1));

        Assert.Equal(BranchAnswer.Committed, (await bench.OpenAsync()).Commit(action));
    }

    /// <summary>A large image waits for its file and that file's name at once, and then for its record.</summary>
    [Theory]
    [InlineData(10, 1, 0)]
    [InlineData(100_000, 2, 1)]
    public async Task A_commit_flushes_its_file_and_two_records(int length, long files, long folders)
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", new string('n', length));
        (long Files, long Folders, long Journal) before = bench.Store.Forces;

        bench.Prepare(action);
        bench.Commit(action);

        Assert.Equal((before.Files + files, before.Folders + folders, before.Journal + 2), bench.Store.Forces);
    }
}
