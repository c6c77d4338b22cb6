using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>
/// A real file system loses all unflushed writes, at each step and after each answer. Every answer that was given
/// before still holds after the recovery.
/// </summary>
[Needs("root mkfs.ext4")]
[Trait("Category", "Integration")]
public sealed class PowerFailureTests
{
    [Theory]
    [InlineData(false, "commit")]
    [InlineData(true, "commit")]
    [InlineData(false, "rollback")]
    [InlineData(true, "rollback")]
    [InlineData(false, "one phase")]
    [InlineData(true, "one phase")]
    public async Task A_branch_is_all_or_nothing_and_keeps_its_answers(bool isLarge, string order)
    {
        List<Moment> moments = await RecordAsync(isLarge, order);

        Assert.True(moments.Count >= 3, $"The disk had only {moments.Count} states.");
        foreach (Moment moment in moments)
        {
            using SmallDisk disk = SmallDisk.Mount(moment.Disk);
            using Workbench bench = await new Workbench(disk.Folder).OpenAsync();
            bool commits = Finish(bench, moment.Answer, order);

            // Until a branch has answered, its hidden files may be durable without its image.
            Dictionary<string, string> files = CrashScenario.Files(bench.Root)
                .Where(file => moment.Answer is not null || !file.Key.Contains(FilePath.OwnPrefix)).ToDictionary();
            Assert.True(
                files.ToHashSet().SetEquals(commits ? CrashScenario.After(isLarge) : CrashScenario.Before),
                $"The files are wrong after a power failure at {moment.Step}.");
            Assert.Empty(bench.Failures);
        }
    }

    /// <summary>Does what the manager does next, and returns whether the branch has committed.</summary>
    private static bool Finish(Workbench bench, BranchAnswer? answered, string order)
    {
        FoundState? found = bench.Store.Found().SingleOrDefault()?.State;
        if (order == "one phase")
        {
            Assert.True(found == FoundState.Committed || (found is null && answered is null));
            return found is not null;
        }

        Assert.True(found is null || answered?.Kind != AnswerKind.Done, "An ended branch is back.");
        bool commits = order == "commit" && answered is not null;
        Assert.Equal(
            commits ? BranchAnswer.Committed : BranchAnswer.RolledBack,
            commits ? bench.Commit(CrashScenario.Action) : bench.Rollback(CrashScenario.Action));
        return commits;
    }

    private static async Task<List<Moment>> RecordAsync(bool isLarge, string order)
    {
        using SmallDisk disk = SmallDisk.Mount();
        using Workbench bench = new(disk.Folder);
        CrashScenario.LayOut(bench.Root);
        disk.Flush();
        await bench.OpenAsync();
        bench.Store.Begin(CrashScenario.Action, Workbench.Branch());
        bench.Begin(); // with a second transaction, the journal's own thread flushes
        await CrashScenario.WorkAsync(bench.Store, isLarge);
        List<Moment> moments = [];
        BranchAnswer? answer = null;
        bench.Fault = point => Note($"{point}");
        if (order != "one phase")
        {
            answer = bench.Prepare(CrashScenario.Action);
            Note("the vote");
        }

        answer = order switch
        {
            "commit" => bench.Commit(CrashScenario.Action),
            "rollback" => bench.Rollback(CrashScenario.Action),
            _ => bench.Store.CommitOnePhase(CrashScenario.Action, Workbench.Branch(), Workbench.Manager),
        };
        Note("the last answer");
        return moments;

        void Note(string step)
        {
            byte[] now = disk.Durable();
            if (moments is not [.., Moment last] || last.Answer != answer || !last.Disk.AsSpan().SequenceEqual(now))
            {
                moments.Add(new Moment(step, answer, now));
            }
        }
    }

    private sealed record Moment(string Step, BranchAnswer? Answer, byte[] Disk);
}
