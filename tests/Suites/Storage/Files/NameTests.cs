using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>A name is a file or a directory, and a file may have several names. No conflict follows a vote.</summary>
public sealed class NameTests
{
    private static readonly ReplaceFile Create = new("x"u8.ToArray());
    private static readonly ReadFile Read = new(false, 0, 100);
    private static readonly TimeSpan PastEveryLimit = TimeSpan.FromSeconds(4);

    public static TheoryData<string, string> Rivals => new()
    {
        { "report", "report/1" }, { "report/1", "report" }, { "a/report", "a/report/b/1" }, { "a/b/c/1", "a/b" },
    };

    [Theory]
    [MemberData(nameof(Rivals))]
    public async Task One_transaction_cannot_create_a_file_and_a_directory_of_one_name(string first, string second)
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, first, "first");

        Assert.Equal(RefusalCode.NotPermitted, (await bench.Refused(action, second, Create)).Code);

        Assert.Equal(BranchAnswer.Committed, CommitAlone(bench, action));
        Assert.Equal([first], CrashScenario.Files(bench.Root).Keys);
    }

    [Theory]
    [MemberData(nameof(Rivals))]
    public async Task A_name_is_free_again_when_its_new_file_is_deleted(string first, string second)
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, first, "first");
        await bench.Do(action, first, new DeleteFile());
        await bench.Replace(action, second, "second");
        Assert.Equal(BranchAnswer.Committed, CommitAlone(bench, action));
        Assert.Equal([second], CrashScenario.Files(bench.Root).Keys);
    }

    [Theory]
    [MemberData(nameof(Rivals))]
    public async Task A_rival_for_a_name_waits_and_gets_it_after_a_rollback(string first, string second)
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId holder = bench.Begin(), rival = bench.Begin();
        await bench.Replace(holder, first, "first");
        Task<FilesReply> waits = bench.Replace(rival, second, "second");
        Assert.False(waits.IsCompleted);

        bench.Rollback(holder);

        await waits;
        Assert.Equal(BranchAnswer.Committed, CommitAlone(bench, rival));
        Assert.Equal([second], CrashScenario.Files(bench.Root).Keys);
        Assert.Equal(0, bench.Store.LockedFiles);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_prepared_file_keeps_its_name_from_a_directory(bool restarts)
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId holder = bench.Begin();
        await bench.Replace(holder, "report", "paid");
        Assert.Equal(BranchAnswer.Ready, bench.Prepare(holder));
        _ = restarts ? await bench.ReopenAsync() : bench;
        Task<Refusal> waits = bench.Refused(bench.Begin(), "report/1", Create);
        Assert.False(waits.IsCompleted);

        Assert.Equal(BranchAnswer.Committed, bench.Commit(holder));

        Assert.Equal(RefusalCode.NotPermitted, (await waits).Code);
        Assert.Equal("paid", bench["report"]);
    }

    [Fact]
    public async Task A_deadlock_over_names_is_found_at_once()
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId first = bench.Begin(), second = bench.Begin();
        await bench.Replace(first, "a", "1");
        await bench.Replace(second, "b/1", "2");
        Task<FilesReply> waits = bench.Replace(first, "b", "1");

        Assert.Equal(RefusalCode.Deadlock, (await bench.Refused(second, "a/1", Create)).Code);
        await waits;
    }

    [Fact]
    public async Task A_new_directory_is_shared_and_goes_with_its_last_rollback()
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId first = bench.Begin(), second = bench.Begin();
        await bench.Replace(first, "new/deep/1", "1");
        await bench.Replace(second, "new/deep/2", "2");
        Assert.Equal((BranchAnswer.Ready, BranchAnswer.Ready), (bench.Prepare(first), bench.Prepare(second)));

        bench.Rollback(first);
        bench.Rollback(second);

        Assert.Empty(Directory.GetFileSystemEntries(bench.Root));
    }

    [Fact]
    public async Task A_one_phase_commit_that_found_a_file_in_place_of_its_directory_stays_rolled_back()
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "new");
        await bench.Replace(action, "report/1", "new");
        bench.Fault = point =>
        {
            if (point == FaultPoint.ImageWritten)
            {
                bench["report"] = "of another program";
            }
        };
        Assert.Equal(DoneOutcome.RolledBack, CommitAlone(bench, action).Outcome);

        await bench.ReopenAsync();

        Assert.Equal("old", bench["a"]);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_second_hard_link_is_rejected_at_once_and_for_good(bool writesFirst, bool writesSecond)
    {
        using Workbench bench = await OpenLinkedAsync();
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "a", writesFirst ? Create : Read);

        Task<FilesMessage> second = bench.Ask(action, "b", writesSecond ? Create : Read);

        Assert.True(second.IsCompleted);
        Assert.Equal(RefusalCode.NotPermitted, Assert.IsType<FilesRefused>(await second).Refusal.Code);
        await bench.Replace(action, "a", "new");
        Assert.Equal(BranchAnswer.Committed, CommitAlone(bench, action));
        Assert.Equal("new", bench["b"]);
    }

    [Fact]
    public async Task Two_hard_links_can_be_read_but_then_neither_can_be_changed()
    {
        using Workbench bench = await OpenLinkedAsync();
        AtomicActionId action = bench.Begin();
        Assert.Equal(("old", "old"), (await bench.Read(action, "a"), await bench.Read(action, "b")));

        Task<FilesMessage> upgrade = bench.Ask(action, "a", Create);

        Assert.True(upgrade.IsCompleted);
        Assert.Equal(RefusalCode.NotPermitted, Assert.IsType<FilesRefused>(await upgrade).Refusal.Code);
    }

    [Fact]
    public async Task A_timeout_names_the_transaction_that_holds_another_hard_link()
    {
        using Workbench bench = await OpenLinkedAsync();
        AtomicActionId holder = bench.Begin();
        await bench.Replace(holder, "a", "new");
        Task<Refusal> waits = bench.Refused(bench.Begin(), "b", Read);
        bench.Time.Advance(PastEveryLimit);
        Assert.Contains($"held by transaction {holder}", (await waits).Text);
    }

    private static BranchAnswer CommitAlone(Workbench bench, AtomicActionId action) =>
        bench.Store.CommitOnePhase(action, Workbench.Branch(), Workbench.Manager);

    private static async Task<Workbench> OpenLinkedAsync()
    {
        Workbench bench = new() { ["a"] = "old" };
        await new TestCommand("ln", Path.Combine(bench.Root, "a"), Path.Combine(bench.Root, "b")).RunAsync();
        return await bench.OpenAsync();
    }
}
