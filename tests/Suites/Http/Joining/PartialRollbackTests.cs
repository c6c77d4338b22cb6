using System.Transactions;
using Ccr.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Http.Tests;

/// <summary>RunInSavepointAsync and unsaved changes, in each place of table.txt.</summary>
[Trait("Category", "Integration")]
public sealed class PartialRollbackTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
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
    }

    [Fact]
    public async Task Unsaved_changes_fail_a_transaction_that_has_written_and_every_branch()
    {
        foreach ((string name, Place place) in Places)
        {
            int row = NewRow();
            Exception error = await Assert.ThrowsAnyAsync<Exception>(() => place(() => ForgetAsync(row), () => { }));
            Assert.Contains("The Rows has unsaved changes", $"{error}");
            Assert.Equal((name, 0), (name, await CountAsync(Middle, row)));

            // A consumer has written to its inbox.
            bool commits = await Record.ExceptionAsync(() => place(() => ForgetAsync(null), () => { })) is null;
            Assert.Equal((name, name is "RunAsync" or "scope" or "entered"), (name, commits));
        }

        async Task ForgetAsync(int? written)
        {
            await using Rows db = new(Ccr);
            await db.Set<Row>().CountAsync();
            db.Add(new Row(NewRow()));
            await (written is { } row ? InsertAsync(Ccr, row) : Task.CompletedTask);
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

    private sealed class Rows(CcrRuntime ccr)
        : DbContext(new DbContextOptionsBuilder().UseNpgsql().UseCcr(ccr.Database("own")).Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Row>().ToTable("t").Property(row => row.Id).HasColumnName("id").ValueGeneratedNever();
    }
}
