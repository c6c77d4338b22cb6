using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Tests;

/// <summary>kill -9 at every named point, then recovery: everything or nothing, whatever the point (SEM-20).</summary>
public sealed class CrashTests
{
    public static TheoryData<string, int, bool> PointsBeforeReady => new()
    {
        { nameof(FaultPoint.BeforeImage), 1, false },
        { nameof(FaultPoint.ImageCreated), 1, true },
        { nameof(FaultPoint.ImageWritten), 1, false },
        { nameof(FaultPoint.ImageWritten), 1, true },
        { nameof(FaultPoint.SpaceReserved), 1, false },
        { nameof(FaultPoint.SpaceReserved), 1, true },
        { nameof(FaultPoint.ImageForced), 1, true },
        { nameof(FaultPoint.ImageListed), 1, true },
    };

    public static TheoryData<string, int, bool> PointsOfCommit => new()
    {
        { nameof(FaultPoint.BeforeApply), 1, false },
        { nameof(FaultPoint.HalfApplied), 1, false },
        { nameof(FaultPoint.BetweenApplies), 1, false },
        { nameof(FaultPoint.HalfApplied), 2, false },
        { nameof(FaultPoint.HalfApplied), 3, false },
        { nameof(FaultPoint.FilesWritten), 1, false },
        { nameof(FaultPoint.FilesWritten), 1, true },
        { nameof(FaultPoint.FilesForced), 1, false },
        { nameof(FaultPoint.FileNamed), 1, false },
        { nameof(FaultPoint.FileNamed), 2, false },
        { nameof(FaultPoint.FoldersForced), 1, false },
        { nameof(FaultPoint.ImageRemoved), 1, false },
        { nameof(FaultPoint.ImageRemoved), 1, true },
        { nameof(FaultPoint.RemovalForced), 1, false },
        { nameof(FaultPoint.RemovalForced), 1, true },
        { nameof(FaultPoint.LocksFreed), 1, false },
    };

    public static TheoryData<string, int, bool> PointsOfOnePhase => new()
    {
        { nameof(FaultPoint.BeforeImage), 1, false },
        { nameof(FaultPoint.ImageCreated), 1, true },
        { nameof(FaultPoint.ImageWritten), 1, false },
        { nameof(FaultPoint.ImageWritten), 1, true },
        { nameof(FaultPoint.ImageForced), 1, true },
        { nameof(FaultPoint.HalfApplied), 1, false },
        { nameof(FaultPoint.FileNamed), 2, false },
        { nameof(FaultPoint.OutcomeWritten), 1, false },
        { nameof(FaultPoint.OutcomeWritten), 1, true },
        { nameof(FaultPoint.OutcomeForced), 1, false },
        { nameof(FaultPoint.OutcomeForced), 1, true },
        { nameof(FaultPoint.ImageListed), 1, true },
    };

    [Theory]
    [MemberData(nameof(PointsBeforeReady))]
    public async Task Killed_before_ready_a_branch_rolls_back_without_a_trace(
        string point, int nth, bool isLarge)
    {
        using Workbench bench = await CrashAsync(point, nth, isLarge, onePhase: false, expectReady: false);

        foreach (FoundBranch found in bench.Store.Found())
        {
            Assert.Equal(FoundState.Ready, found.State);
            Assert.Equal(DoneOutcome.RolledBack, bench.Rollback(found.Action).Outcome);
        }

        Assert.Equal(CrashScenario.Before, CrashScenario.Files(bench.Root));
        Assert.False(bench.Store.HasRecords);
        Assert.Equal(0, bench.Store.LockedFiles);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(PointsOfCommit))]
    public async Task Killed_in_commit_a_branch_is_committed_whole_at_the_next_order(
        string point, int nth, bool isLarge)
    {
        using Workbench bench = await CrashAsync(point, nth, isLarge, onePhase: false, expectReady: true);

        if (bench.Store.Found() is [FoundBranch found])
        {
            Assert.Equal(Workbench.Manager, found.Promised);
            await AssertLockedAsync(bench);
        }

        Assert.Equal(BranchAnswer.Committed, bench.Commit(CrashScenario.Action));
        Assert.Equal(CrashScenario.After(isLarge), CrashScenario.Files(bench.Root));
        Assert.False(bench.Store.HasRecords);
        Assert.Empty(bench.StateFiles("image-"));
        Assert.Empty(bench.Warnings);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(PointsOfOnePhase))]
    public async Task Killed_in_one_phase_a_branch_is_all_or_nothing_and_its_outcome_is_told(
        string point, int nth, bool isLarge)
    {
        using Workbench bench = await CrashAsync(point, nth, isLarge, onePhase: true, expectReady: false);

        if (bench.Store.Found() is [FoundBranch found])
        {
            Assert.Equal(FoundState.Committed, found.State);
            Assert.Equal(CrashScenario.After(isLarge), CrashScenario.Files(bench.Root));
        }
        else
        {
            Assert.True(Enum.Parse<FaultPoint>(point) <= (isLarge ? FaultPoint.ImageForced : 0), point);
            Assert.Equal(CrashScenario.Before, CrashScenario.Files(bench.Root));
        }

        bench.Store.ForgetBranch(CrashScenario.Action, Workbench.Branch());
        Assert.False(bench.Store.HasRecords);
        await bench.ReopenAsync();
        Assert.Empty(bench.Store.Found());
    }

    [Fact]
    public async Task A_prepared_branch_survives_a_kill_and_can_still_be_rolled_back()
    {
        using Workbench bench =
            await CrashAsync(nameof(FaultPoint.BeforeApply), 1, isLarge: false, onePhase: false, expectReady: true);
        await bench.ReopenAsync();
        await bench.ReopenAsync();

        Assert.Equal(BranchAnswer.RolledBack, bench.Rollback(CrashScenario.Action));
        Assert.Equal(CrashScenario.Before, CrashScenario.Files(bench.Root));
    }

    private static async Task<Workbench> CrashAsync(
        string point, int nth, bool isLarge, bool onePhase, bool expectReady)
    {
        Workbench bench = new();
        CrashScenario.LayOut(bench.Root);
        using TestProcess child = OtherProcess.Start(
            "crash", bench.Root, bench.State, point, nth.ToString(), onePhase.ToString(), isLarge.ToString());
        string said = (await child.WaitAsync()).Output;
        Assert.Equal(OperatingSystem.IsWindows() ? -1 : 128 + 9, child.ExitCode);
        Assert.Equal(expectReady ? "ready" : "", said.TrimEnd());
        return await bench.OpenAsync();
    }

    private static async Task AssertLockedAsync(Workbench bench)
    {
        foreach (string path in CrashScenario.Before.Keys.Where(path => path != "other.txt" && bench.Has(path)))
        {
            if (OperatingSystem.IsWindows())
            {
                // It has one kind of lock, which belongs to the open file.
                using SafeFileHandle again = Disk.Open(Path.Combine(bench.Root, path));
                Assert.Equal(OsLockResult.Busy, OsLock.TryTake(again, isShared: true));
                continue;
            }

            using OtherProcess other = await OtherProcess.LockAsync("flock", "shared", Path.Combine(bench.Root, path));
            Assert.False(other.HasLock);
            break;
        }

        Task<FilesMessage> waits = bench.Ask(bench.Begin(), "longer.txt", new ReadFile(false, 0, 10));
        Assert.False(waits.IsCompleted);
        bench.Time.Advance(TimeSpan.FromSeconds(4));
        Refusal refusal = Assert.IsType<FilesRefused>(await waits).Refusal;
        Assert.Equal(RefusalCode.Deadlock, refusal.Code);
        Assert.Contains($"held by transaction {CrashScenario.Action} (prepared", refusal.Text);
    }
}
