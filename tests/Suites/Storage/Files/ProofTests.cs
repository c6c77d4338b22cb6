using Ccr.Client;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Ccr.Storage.Tests.Files.Support;

namespace Ccr.Storage.Tests.Files;

/// <summary>A missing record is an outcome only where the journal proves that it has lost nothing (SEM-24).</summary>
public sealed class ProofTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_state_directory_that_is_lost_or_older_makes_a_hazard(bool isLost, bool losesNotes)
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        StateCopy older = new(bench);
        AtomicActionId action = await PrepareAsync(bench, "a", "new");
        bench.Kill();
        older.PutBack(withNotes: losesNotes);
        if (isLost)
        {
            Directory.Delete(bench.State, recursive: true);
            File.Delete(losesNotes ? bench.NotesFile : bench.NotesFile + ".none");
        }

        await bench.OpenAsync();
        bench.Commit(await PrepareAsync(bench, "b", "the journal grows past the lost record"));
        await bench.ReopenAsync();

        Assert.Equal(DoneOutcome.Hazard, bench.Commit(action).Outcome);
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("last record")]
    [InlineData("older state")]
    public async Task A_start_that_may_have_lost_a_decision_is_not_named_as_whole(string damage)
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        (StateCopy older, JournalPosition start) = (new(bench), bench.Store.Starts[0]);
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "new");
        bench.KillAt(point => point == FaultPoint.FilesWritten, () => bench.CommitOnePhase(action));
        StateCopy.Damage(bench, damage == "last record" ? [0] : []);
        if (damage == "older state")
        {
            older.PutBack();
        }

        await (await bench.OpenAsync()).ReopenAsync();

        Assert.Equal(damage == "nothing", bench.Store.Starts.Any(whole => whole.Start == start.Start));
        Assert.Equal(damage == "nothing" ? 1 : 0, bench.Store.Found().Count);
    }

    [Fact]
    public async Task A_large_decision_whose_file_is_damaged_is_a_hazard()
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", new string('n', 100_000));
        bench.KillAt(point => point == FaultPoint.FilesWritten, () => bench.CommitOnePhase(action));
        File.WriteAllText(Path.Combine(bench.State, Assert.Single(bench.StateFiles("image-"))), "damaged");

        await bench.OpenAsync();

        Assert.Equal(DamageKind.Hazard, Assert.Single(bench.Store.Found()).Damage);
    }

    [Fact]
    public async Task A_salvage_is_named_until_it_is_removed_and_puts_no_later_branch_in_doubt()
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId hit = await PrepareAsync(bench, "a", "1");
        bench.Commit(hit);
        bench.Kill();
        StateCopy.Damage(bench, 2);
        AtomicActionId later = await PrepareAsync(await bench.OpenAsync(), "a", "2");
        bench.Commit(later);
        bench.Kill();
        await bench.OpenAsync();

        Assert.Equal(ProblemKinds.JournalDamaged, Assert.Single(Problems()).Kind);
        Directory.Delete(Assert.Single(Directory.GetDirectories(bench.State, "journal-damaged-*")), recursive: true);
        Assert.Empty(Problems());
        Assert.Equal(BranchAnswer.Committed, bench.Commit(later));
        Assert.Equal(DoneOutcome.Hazard, bench.Commit(hit).Outcome);

        IReadOnlyList<HealthProblem> Problems()
        {
            HealthFindings findings = new("osaka", null);
            bench.Store.CheckJournal(findings);
            return findings.ToReport().Problems;
        }
    }

    private static async Task<AtomicActionId> PrepareAsync(Workbench bench, string path, string content)
    {
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, path, content);
        Assert.Equal(BranchAnswer.Ready, bench.Prepare(action));
        return action;
    }
}
