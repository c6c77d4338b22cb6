using System.Transactions;
using Ccr.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Http.Tests;

/// <summary>RunInSavepointAsync and unsaved changes, in each place of table.txt.</summary>
[Trait("Category", "Integration")]
public sealed class PartialRollbackTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private int Warnings =>
        Log.Records.Count(one => one.GetStructuredStateValue("OutsideTransaction") == "unsaved-changes");

    [Fact]
    public async Task A_part_is_undone_unless_it_has_called_a_service()
    {
        foreach ((string name, Place place) in Places)
        {
            await KeepsTheRestAsync(name, place);
            int row = NewRow();
            Exception? caught = null;
            await Assert.ThrowsAnyAsync<Exception>(() => place(
                async () =>
                {
                    await Ways.All["a service"](row);
                    caught = await Record.ExceptionAsync(
                        () => UndoAsync(() => Ccr.RunInSavepointAsync(_ => Ways.All["a service"](NewRow()))));
                },
                () => { }));
            Assert.Contains("called a service", Assert.IsType<TransactionAbortedException>(caught).Message);
            Assert.Equal((name, 0), (name, await CountAsync(Depot, row)));
        }

        Assert.Equal(0, Warnings);
    }

    [Fact]
    public async Task Unsaved_changes_of_a_handler_are_logged()
    {
        foreach ((int before, string place) in ((string[])["message", "HTTP+Run"]).Index())
        {
            await Places[place](
                async () =>
                {
                    await using Rows db = before == 0 ? new Rows(Ccr) : new OtherRows(Ccr);
                    db.Add(new Row(NewRow()));
                },
                () => { });
            Assert.Equal((place, before + 1), (place, Warnings));
        }
    }

    private async Task KeepsTheRestAsync(string name, Place place)
    {
        (int kept, int undone, bool isCalled) = (NewRow(), NewRow(), false);
        TaskCompletionSource last = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await place(
            async () =>
            {
                await using Rows db = new(Ccr);
                db.Add(new Row(kept));
                await Ccr.RunInSavepointAsync(_ => Ways.All["a service"](kept));
                await UndoAsync(async () =>
                {
                    await db.Add(new Row(undone)).Context.SaveChangesAsync();
                    await Ways.All["the outbox"](undone);
                    await Ways.All["RunAsync that fails, caught"](NewRow());
                    Ccr.AfterCommit(() => isCalled = true);
                });
                await db.SaveChangesAsync();
                Ccr.AfterCommit(last.SetResult);
            },
            () => { });
        await last.Task.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(
            (name, $"{kept}", "0", 1, false),
            (name, await AskAsync(Middle, $"SELECT sum(id) FROM t WHERE id >= {kept}"),
                await AskAsync(Middle, "SELECT count(*) FROM ccr.outbox"), await CountAsync(Depot, kept), isCalled));
    }

    private Task<bool> UndoAsync(Func<Task> work) => Ccr.RunInSavepointAsync(
        async _ =>
        {
            await work();
            return false;
        },
        commitIf: keeps => keeps);

    private sealed record Row(int Id);

    private class Rows(CcrRuntime ccr)
        : DbContext(new DbContextOptionsBuilder().UseNpgsql().UseCcr(ccr.Database("own")).Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Row>().ToTable("t").Property(row => row.Id).HasColumnName("id").ValueGeneratedNever();
    }

    /// <summary>Each class gets the warning once.</summary>
    private sealed class OtherRows(CcrRuntime ccr) : Rows(ccr);
}
