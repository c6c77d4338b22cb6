using System.Transactions;
using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using static Ccr.Runtime.Tests.BasketContext;
using static Ccr.Runtime.Tests.SavepointTests;

namespace Ccr.Runtime.Tests;

/// <summary>EF Core's change tracker at a savepoint, and at the commit.</summary>
[Trait("Category", "Integration")]
public sealed class TrackedChangeTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task A_context_saves_the_same_as_without_the_undone_part()
    {
        await using CcrRuntime ccr = await StartSeededAsync();
        Dictionary<string, Action<BasketContext, Basket>> all =
            new(Changes) { ["nothing"] = (_, _) => { }, ["a deletion"] = (db, basket) => db.Remove(basket) };
        List<string> wrong = [];
        foreach (string pending in all.Keys)
        {
            string expected = await RunAsync(pending, null, false);
            foreach (string undone in pending == "a deletion" ? ["nothing"] : all.Keys.ToArray())
            {
                foreach (bool saves in new[] { false, true })
                {
                    string? actual = null;
                    Exception? error =
                        await Record.ExceptionAsync(async () => actual = await RunAsync(pending, undone, saves));
                    wrong.AddRange(
                        actual == expected ? [] : [$"{pending}, {undone}, {saves}: {actual}{error?.Message}"]);
                }
            }
        }

        Assert.True(wrong is [], string.Join('\n', wrong));

        Task<string> RunAsync(string pending, string? undone, bool saves) => ccr.RunAsync(
            async cancel =>
            {
                await using BasketContext db = new(OptionsOf(ccr));
                Basket basket = await db.Baskets.SingleAsync(cancel);
                all[pending](db, basket);
                await (undone is null ? Task.CompletedTask : UndoAsync(ccr, () =>
                {
                    all[undone](db, basket);
                    return saves ? db.SaveChangesAsync(cancel) : Task.CompletedTask;
                }));
                basket.Size.Value += 100;
                int columns = db.Entry(basket).Properties.Count(one => one.IsModified);
                return $"{columns} {await db.SaveChangesAsync(cancel)} {await db.DumpAsync()}";
            },
            commitIf: _ => false);
    }

    [Fact]
    public async Task A_failed_save_is_undone_in_a_pooled_context_and_in_a_retry()
    {
        await using CcrRuntime ccr = await StartSeededAsync();
        PooledDbContextFactory<BasketContext> pool = new(OptionsOf(ccr));
        await using BasketContext db = pool.CreateDbContext();
        int attempts = 0;
        await ccr.RunAsync(
            async cancel =>
            {
                Tag tag = new();
                await UndoAsync(ccr, () => db.Add(tag).Context.SaveChangesAsync(cancel));
                Assert.Equal((0, 0), (tag.Id, db.Set<Tag>().Local.Count));
                db.Add(tag);
                await Assert.ThrowsAsync<DbUpdateException>(() => UndoAsync(ccr, async () =>
                {
                    await using BasketContext other = pool.CreateDbContext();
                    other.Add(new Tag());
                    await db.Add(new Tag { Id = 1 }).Context.SaveChangesAsync(cancel);
                }));
                Assert.Equal(1, await db.SaveChangesAsync(cancel));
                _ = ++attempts > 1 ? 0 : throw new FormatException();
            },
            new CcrRunOptions { ShouldRetry = (error, _) => error is FormatException });
        Assert.Equal(3, await db.Set<Tag>().CountAsync());
    }

    [Fact]
    public async Task An_entity_from_before_the_transaction_stays_but_its_change_cannot_be_undone()
    {
        await using CcrRuntime ccr = await StartSeededAsync();
        await using BasketContext db = new(OptionsOf(ccr));
        Basket basket = await db.Baskets.SingleAsync();
        await ccr.RunAsync(_ => UndoAsync(ccr, () => db.Add(new Tag()).Context.SaveChangesAsync()));
        Assert.Equal((EntityState.Unchanged, 2), (db.Entry(basket).State, db.Set<Tag>().Local.Count));
        basket.Version++;
        Exception error = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => ccr.RunAsync(_ => UndoAsync(ccr, () => db.SaveChangesAsync())));
        Assert.Contains("from before the transaction", error.Message);
        error = await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(async _ =>
        {
            await UndoAsync(ccr, () => Task.FromResult(basket.Version++));
            await Assert.ThrowsAsync<TransactionAbortedException>(() => db.SaveChangesAsync(CancellationToken.None));
        }));
        Assert.Contains("may have made that change", error.Message);
    }

    [Fact]
    public async Task Each_kind_of_unsaved_change_is_found_also_after_the_disposal()
    {
        await using CcrRuntime ccr = await StartSeededAsync();
        PooledDbContextFactory<BasketContext> pool = new(OptionsOf(ccr));
        bool[] both = [false, true];
        foreach ((string change, bool isPooled, bool saves) in
            from change in Changes.Keys from isPooled in both from saves in both select (change, isPooled, saves))
        {
            bool isFound = await ccr.RunAsync(
                async cancel =>
                {
                    await using BasketContext db = isPooled ? pool.CreateDbContext() : new(OptionsOf(ccr));
                    Changes[change](db, await db.Baskets.SingleAsync(cancel));
                    await (saves ? db.SaveChangesAsync(cancel) : Task.CompletedTask);
                    IChangeTracker tracker = Assert.Single(UnitOfWork.Current!.Trackers);
                    await db.DisposeAsync();
                    return tracker.NameIfUnsaved() is not null;
                },
                commitIf: _ => false);
            Assert.Equal((change, isPooled, !saves), (change, isPooled, isFound));
        }

        await using BasketContext kept = pool.CreateDbContext();
        await ccr.RunAsync(cancel => kept.Add(new Tag()).Context.SaveChangesAsync(false, cancel));
        kept.ChangeTracker.AcceptAllChanges();
        await ccr.RunAsync(_ => Task.FromResult(kept.Add(new Tag()))); // it has written nothing else
        await ccr.RunAsync(_ => ThenWriteAsync(kept.Set<Tag>().ToList())); // the change is from before the work
        TransactionAbortedException error = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => ccr.RunAsync(_ => ThenWriteAsync(kept.Add(new Tag()))));
        Assert.Contains($"The {nameof(BasketContext)} has unsaved changes", error.Message);
        kept.ChangeTracker.Clear();
        await kept.Baskets.LoadAsync();
        await Assert.ThrowsAsync<TransactionAbortedException>(() => ccr.RunAsync(
            async cancel => await ThenWriteAsync((await kept.Baskets.SingleAsync(cancel)).Version++)));
        kept.ChangeTracker.Clear();
        await ccr.RunAsync(async cancel => await ThenWriteAsync(await Assert.ThrowsAsync<DbUpdateException>(
            () => kept.Add(new Tag { Id = 1 }).Context.SaveChangesAsync(cancel))));
        Assert.Equal(3, await kept.Set<Tag>().CountAsync());

        async Task ThenWriteAsync(object before) => await InsertAsync(await ccr.OpenAsync("orders"), 1);
    }

    private async Task<CcrRuntime> StartSeededAsync()
    {
        CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        await SeedAsync(ccr);
        return ccr;
    }
}
