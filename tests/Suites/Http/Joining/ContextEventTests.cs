using System.Collections.Concurrent;
using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Ccr.Http.Tests.Joining;

/// <summary>A context in RunAsync has its own transaction at the root, in a consumer and in a handler.</summary>
[Trait("Category", "Integration")]
public sealed class ContextEventTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    [Fact]
    public async Task A_failed_save_undoes_only_itself_and_interceptors_get_the_real_outcome()
    {
        foreach (string place in (string[])["RunAsync", "message", "HTTP+Run", "gRPC+Run"])
        {
            foreach (bool commits in (bool[])[true, false])
            {
                (int saved, int audited) = (NewRow(), NewRow());
                Auditor auditor = new(audited);
                await using Rows rows = new(new DbContextOptionsBuilder()
                    .UseNpgsql().UseCcr(Ccr.Database("own")).AddInterceptors(auditor).Options);

                Exception? error = await Record.ExceptionAsync(() => Places[place](() => SaveAsync(rows, saved), End));

                await Until.TrueAsync(() => !auditor.Outcomes.IsEmpty, $"the outcome in {place}");
                Assert.Equal((commits, commits), (error is null, Assert.Single(auditor.Outcomes)));
                Assert.Equal(
                    commits ? "2" : "0",
                    await AskAsync(Middle, $"SELECT count(*) FROM t WHERE id IN ({saved}, {audited})"));

                void End()
                {
                    Assert.Empty(auditor.Outcomes);
                    Assert.True(commits, "The root fails.");
                }
            }
        }
    }

    private static async Task SaveAsync(Rows rows, int id)
    {
        Missing missing = new(id);
        rows.AddRange(new Row(id), missing);
        await Assert.ThrowsAsync<DbUpdateException>(() => rows.SaveChangesAsync());
        rows.Entry(missing).State = EntityState.Detached;
        await rows.SaveChangesAsync();
    }

    private sealed record Row(int Id);

    private sealed record Missing(int Id);

    private sealed class Rows(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Row>().ToTable("t").Property(row => row.Id).HasColumnName("id");
            modelBuilder.Entity<Missing>().ToTable("unknown");
        }
    }

    private sealed class Auditor(int row) : DbTransactionInterceptor
    {
        public ConcurrentQueue<bool> Outcomes { get; } = [];

        public override InterceptionResult TransactionCommitting(
            DbTransaction transaction, TransactionEventData eventData, InterceptionResult result)
        {
            eventData.Context!.Add(new Row(row));
            eventData.Context.SaveChanges();
            return result;
        }

        public override void TransactionCommitted(DbTransaction transaction, TransactionEndEventData eventData) =>
            Outcomes.Enqueue(true);

        public override void TransactionRolledBack(DbTransaction transaction, TransactionEndEventData eventData) =>
            Outcomes.Enqueue(false);
    }
}
